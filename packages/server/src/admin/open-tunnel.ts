import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

import type { AdminCaller } from '@azimuth/admin';
import {
  formatAddress,
  required,
  secureBytes,
  StoreError,
  tryDecryptText,
  withTimeout,
} from '@azimuth/common';
import type { HostPort, NetworkContext } from '@azimuth/common';

import { openChannel } from '../channel';
import { EncryptedPipe } from './encrypted-pipe';
import { HANDSHAKE_HEADER, handshakePurpose, NONCE_HEADER, TUNNEL_TARGET } from './protocol';
import type { ClientCalls, Handshake, ServerCalls } from './protocol';

const HANDSHAKE_TIMEOUT_MS = 3_000;

interface PendingCall {
  readonly options: NonNullable<Parameters<AdminCaller['call']>[2]>;
  /** An error from a local callback in `options`, such as EPIPE. The call rejects with it. */
  failure?: unknown;
}

/**
 * Opens an admin tunnel (see `protocol.ts`) to a server's admin port.
 *
 * @throws StoreError UNAVAILABLE; UNAUTHENTICATED when the server has another cluster secret
 */
export async function openTunnel(
  address: HostPort,
  adminKey: Buffer,
  host: NetworkContext,
): Promise<AdminCaller & Omit<Handshake, 'sessionKey'>> {
  const [server, nonce] = [formatAddress(address), secureBytes(16).toString('hex')];
  const { socket, headers } = await connect(server, nonce, host);
  const text = tryDecryptText(adminKey, handshakePurpose(nonce), String(headers[HANDSHAKE_HEADER]));
  if (text === null) {
    socket.destroy();
    throw new StoreError('UNAUTHENTICATED', {
      reason: `the server at ${server} has another cluster secret`,
      hint: 'set AZIMUTH_CLUSTER_SECRET as for the server',
    });
  }
  const { sessionKey, ...identity } = JSON.parse(text) as Handshake;
  const key = Buffer.from(sessionKey, 'base64');
  const pending = new Map<number, PendingCall>();
  const channel = openChannel<ServerCalls>(
    callbacksOf(pending),
    new EncryptedPipe(socket, { key, side: 'client', clock: host.clock }),
    `lost the connection to ${server}; what the command has committed stays`,
  );
  socket.once('close', () => channel.close());
  let callCount = 0;
  return {
    ...identity,
    async call(name, input, options = {}) {
      const [callId, call]: [number, PendingCall] = [(callCount += 1), { options }];
      pending.set(callId, call);
      try {
        return await channel.call('call', callId, name, input);
      } catch (error) {
        throw call.failure ?? error;
      } finally {
        pending.delete(callId);
      }
    },
    isBroken: () => socket.destroyed,
    close: () => void socket.destroy(),
  };
}

async function connect(server: string, nonce: string, { network, clock }: NetworkContext) {
  const options = { method: 'CONNECT', path: TUNNEL_TARGET, headers: { [NONCE_HEADER]: nonce } };
  const request = network.request(new URL(`http://${server}`), options);
  const connected = new Promise<Pick<IncomingMessage, 'socket' | 'headers'>>((resolve, reject) => {
    request.once('connect', ({ headers }: IncomingMessage, socket: Socket, head: Buffer) => {
      socket.setTimeout(0).unshift(head);
      resolve({ socket, headers });
    });
    request.on('error', reject).end();
  });
  return withTimeout(connected, HANDSHAKE_TIMEOUT_MS, clock).catch((error: unknown) => {
    request.destroy();
    throw new StoreError('UNAVAILABLE', { reason: `no admin API responds at ${server}` }, error);
  });
}

function callbacksOf(pending: ReadonlyMap<number, PendingCall>): ClientCalls {
  type Options = PendingCall['options'];
  const run = async <Result>(callId: number, use: (options: Options) => Promise<Result>) => {
    const call = pending.get(callId);
    if (call === undefined) throw new StoreError('CANCELLED');
    try {
      return await use(call.options);
    } catch (error) {
      if (error instanceof StoreError) throw error;
      call.failure = error;
      throw new StoreError('CANCELLED');
    }
  };
  const storeOf = ({ callerStore }: Options) => required(callerStore, 'store of the caller');
  return {
    report: (id, steps) => run(id, async ({ onProgress }) => onProgress?.(steps as never)),
    list: (id) => run(id, (options) => storeOf(options).list()),
    read: (id, name) => run(id, (options) => storeOf(options).read(name)),
    write: (id, name, bytes) => run(id, (options) => storeOf(options).write(name, bytes)),
    remove: (id, name) => run(id, (options) => storeOf(options).remove(name)),
  };
}
