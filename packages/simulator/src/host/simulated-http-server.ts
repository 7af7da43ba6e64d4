import { Server, ServerResponse } from 'node:http';
import type { ServerOptions } from 'node:http';
import type { Socket } from 'node:net';

import { required } from '@azimuth/common';

import { socketError } from './connection';
import type { SimulatedProcess } from './scheduler';

interface HttpState {
  /** The response to the latest request; null while a request head is expected or arriving. */
  response: ServerResponse | null;
  cancelHeadersTimeout?: () => void;
}

/**
 * Node's HTTP server without its uses of real time: the `Date` header, and the connection list
 * behind `headersTimeout` and `close`, which Node orders by time. Node creates that list and its
 * timer at the `listening` event, which this server never gets. `requestTimeout` is not simulated.
 */
export class SimulatedHttpServer extends Server {
  readonly #process: SimulatedProcess;
  readonly #states: Map<Socket, HttpState>;

  constructor(process: SimulatedProcess, options: ServerOptions) {
    const states = new Map<Socket, HttpState>();
    /** Created once a request's headers are parsed. Uses simulated time for the `Date` header. */
    class Response extends ServerResponse {
      constructor(...args: ConstructorParameters<typeof ServerResponse>) {
        super(...args);
        this.setHeader('Date', new Date(process.clock.wallMs()).toUTCString());
        const state = states.get(this.req.socket);
        state?.cancelHeadersTimeout?.();
        if (state !== undefined) state.response = this;
      }
    }
    super({ ...options, ServerResponse: Response as typeof ServerResponse });
    this.#process = process;
    this.#states = states;
    // Wrap Node's `connection` listener rather than add one: the gateway calls only the first.
    const [parse] = this.listeners('connection') as ((socket: Socket) => void)[];
    this.removeAllListeners('connection').on('connection', (socket: Socket) => {
      this.#track(socket);
      required(parse, "Node's connection listener").call(this, socket);
    });
  }

  override emit(event: string, ...args: unknown[]): boolean {
    // After CONNECT the socket is a tunnel, so the HTTP headers timeout no longer applies.
    if (event === 'connect') this.#states.get(args[1] as Socket)?.cancelHeadersTimeout?.();
    return super.emit(event, ...args);
  }

  override closeAllConnections(): void {
    for (const socket of this.#states.keys()) socket.destroy();
  }

  override closeIdleConnections(): void {
    for (const [socket, { response }] of this.#states) {
      if (response?.req.complete === true && response.writableEnded) socket.destroy();
    }
  }

  #track(socket: Socket): void {
    const state: HttpState = { response: null };
    const expectHead = (): void => {
      state.response = null;
      if (this.headersTimeout === 0) return;
      state.cancelHeadersTimeout = this.#process.clock.schedule(this.headersTimeout, () =>
        socket.emit('error', socketError('read', 'ERR_HTTP_REQUEST_TIMEOUT')),
      );
    };
    expectHead();
    this.#states.set(socket, state);
    socket.on('data', () => {
      if (state.response?.req.complete === true) expectHead();
    });
    socket.once('close', () => {
      state.cancelHeadersTimeout?.();
      this.#states.delete(socket);
    });
    freeParserAtExit(this.#process, socket);
  }
}

/**
 * Frees the HTTP parser of a socket that is open when its process is killed. A parser is a root for
 * the garbage collector, and would keep the whole server in memory. Destroying the socket would
 * free it too, but would run listeners of the dead process.
 */
export function freeParserAtExit(process: SimulatedProcess, socket: Socket): void {
  const owner = socket as { parser?: { close(): void } | null };
  const free = (): void => {
    owner.parser?.close();
    owner.parser = null;
  };
  // Free the parser in a later turn: the process may exit inside one of its callbacks.
  socket.once(
    'close',
    process.onExit(() => setImmediate(free)),
  );
}
