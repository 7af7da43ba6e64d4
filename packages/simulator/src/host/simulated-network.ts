import { Agent, request, setMaxIdleHTTPParsers } from 'node:http';
import type { AgentOptions, ClientRequestArgs } from 'node:http';
import { Server } from 'node:net';
import type { ServerOpts, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';

import { assert } from '@azimuth/common';
import type { HostPort, InPlaceReader, Network } from '@azimuth/common';

import { freeParserAtExit, SimulatedHttpServer } from './simulated-http-server';
import { SimulatedSocket } from './simulated-socket';
import type { Segment } from './simulated-socket';
import { LOOPBACK } from './tcp-stack';
import type { TcpStack } from './tcp-stack';

/** The options of Node's global agent. */
const DEFAULT_AGENT = { keepAlive: true, timeout: 5_000 };

/** The `Network` of a simulated process. It runs Node's HTTP code, but neither TLS nor DNS. */
export function simulatedNetwork(tcp: TcpStack): Network {
  // A pooled parser still refers to its last socket, and so keeps a past simulation in memory.
  setMaxIdleHTTPParsers(1);
  const defaultAgent = new SimulatedAgent(tcp, DEFAULT_AGENT);
  return {
    createServer: (options) => new Server(options),
    createHttpServer: (options) => new SimulatedHttpServer(tcp.process, options),
    listen: (server, address) => listen(tcp, server, address),
    connect: (address, reader) => connect(tcp, address, reader),
    readInPlace(accepted, reader) {
      assert(accepted instanceof SimulatedSocket, 'a real socket in the simulator');
      accepted.readInPlace(reader);
      return accepted;
    },
    createAgent: (_url, { maxSockets }) => new SimulatedAgent(tcp, { keepAlive: true, maxSockets }),
    request(url, { agent = defaultAgent, ...options }) {
      assert(url.protocol === 'http:', 'TLS is not simulated');
      assert(agent instanceof SimulatedAgent, 'a real agent in the simulator');
      return request(url, { ...options, agent });
    },
    interfaces: () => [
      { address: LOOPBACK, internal: true },
      { address: tcp.address, internal: false },
    ],
  };
}

async function listen(tcp: TcpStack, server: Server, address: HostPort): Promise<number> {
  assert(!(server instanceof TlsServer), 'TLS is not simulated');
  await new Promise<void>((resolve) => tcp.process.post(0, resolve));
  // Node keeps the options of a server as its properties.
  const { allowHalfOpen = false, pauseOnConnect = false } = server as ServerOpts;
  const { port, close } = tcp.listen<Segment>(address, (connection) => {
    const socket = new SimulatedSocket(tcp, () => connection);
    socket.allowHalfOpen = allowHalfOpen;
    if (pauseOnConnect) socket.pause();
    server.emit('connection', socket);
    return socket;
  });
  server.once('close', close);
  return port;
}

function connect(tcp: TcpStack, address: HostPort, reader?: InPlaceReader): Socket {
  const socket = new SimulatedSocket(tcp, (handler) => tcp.connect(address, handler));
  socket.connecting = true;
  if (reader !== undefined) socket.readInPlace(reader);
  return socket.asSocket();
}

class SimulatedAgent extends Agent {
  readonly #tcp: TcpStack;

  constructor(tcp: TcpStack, options: AgentOptions) {
    super(options);
    this.#tcp = tcp;
  }

  createConnection({ host, port }: ClientRequestArgs): Socket {
    const socket = connect(this.#tcp, { host: host ?? LOOPBACK, port: Number(port) });
    freeParserAtExit(this.#tcp.process, socket);
    return socket;
  }
}
