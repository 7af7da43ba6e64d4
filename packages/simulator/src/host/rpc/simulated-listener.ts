import { required } from '@azimuth/common';
import type { Clock, HostPort } from '@azimuth/common';
import { CLOSE_GRACE_MS, SERVER_KEEPALIVE_INTERVAL_MS, STATUS } from '@azimuth/rpc';
import type {
  Certificate,
  RequestListener,
  RpcServer,
  TlsMaterial,
  TransportHandler,
} from '@azimuth/rpc';

import { verifyCertificate } from '../certificates';
import type { Connection, ConnectionHandler } from '../connection';
import type { TcpStack } from '../tcp-stack';
import type { Frame, StartFrame } from './frame';
import { Session } from './session';
import { Stream } from './stream';

/** The server side of the simulated transport. */
export class SimulatedListener implements RpcServer {
  readonly port: number;
  readonly #clock: Clock;
  readonly #tls: TlsMaterial;
  readonly #handlers: ReadonlyMap<string, TransportHandler>;
  readonly #stopListening: () => void;
  /** Each connection, and whether it has carried a call. */
  readonly #sessions = new Map<Session, boolean>();
  #closing: Promise<void> | null = null;

  constructor(
    tcp: TcpStack,
    options: HostPort & { readonly tls: TlsMaterial },
    handlers: ReadonlyMap<string, TransportHandler>,
  ) {
    this.#clock = tcp.process.clock;
    this.#tls = options.tls;
    this.#handlers = handlers;
    const { port, close } = tcp.listen<Frame>(options, (connection) => this.#accept(connection));
    this.port = port;
    this.#stopListening = close;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#shutDown());
  }

  async #shutDown(): Promise<void> {
    this.#stopListening();
    for (const [session, isUsed] of this.#sessions) if (!isUsed) session.drain();
    await this.#clock.sleep(this.#sessions.size === 0 ? 0 : CLOSE_GRACE_MS);
    for (const session of this.#sessions.keys()) session.destroy('the server is closed');
  }

  #accept(connection: Connection<Frame>): ConnectionHandler<Frame> {
    const { caPem, certPem } = this.#tls;
    const session: Session = new Session(connection, {
      pingIntervalMs: SERVER_KEEPALIVE_INTERVAL_MS,
      pingsWithoutCalls: true,
      onDestroyed: () => this.#sessions.delete(session),
    });
    this.#sessions.set(session, false);
    let certificate: Certificate | null = null;
    return {
      onMessage: (frame: Frame | null) => {
        // Null is the FIN of a plain socket, such as a probe of the port.
        if (frame === null) session.destroy('connection dropped');
        else if (frame.kind === 'clientHello') {
          certificate = verifyCertificate(frame.certPem, caPem, this.#clock.wallMs());
          session.send({ kind: 'serverHello', certPem, isAccepted: certificate !== null });
          if (certificate === null) session.destroy('certificate rejected');
        } else if (frame.kind !== 'start') session.receive(frame);
        else if (this.#closing !== null) session.destroy('the server is closed');
        else this.#serve(session, frame, required(certificate, 'client certificate'));
      },
      onImpaired: () => session.keepAlive(),
      onClose: () => session.destroy('connection dropped'),
    };
  }

  #serve(session: Session, start: StartFrame, certificate: Certificate): void {
    let listener: RequestListener | null = null;
    const stream = new Stream(start, this.#clock, {
      send: (frame) => session.send(frame),
      onMessage: (message) => listener?.onMessage(message),
      onHalfClose: () => listener?.onHalfClose(),
      onEnd: () => {
        session.remove(start.id);
        listener?.onClose();
      },
    });
    session.add(start.id, stream);
    this.#sessions.set(session, true);
    const handler = this.#handlers.get(start.path);
    if (handler === undefined) stream.end({ code: STATUS.UNIMPLEMENTED, details: start.path });
    else listener = handler(Object.assign(stream, { certificate, headers: start.headers }));
  }
}
