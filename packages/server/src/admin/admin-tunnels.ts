import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

import type { AdminCaller } from '@azimuth/admin';
import { encryptText, ROOT_KEY_BYTES, secureBytes, StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import { openChannel } from '../channel';
import { EncryptedPipe } from './encrypted-pipe';
import { HANDSHAKE_HEADER, handshakePurpose, NONCE_HEADER, TUNNEL_TARGET } from './protocol';
import type { ClientCalls, Handshake, ServerCalls } from './protocol';

/** Maximum concurrent admin sessions. Each has its own metadata client and cluster view. */
const SESSIONS_MAX = 64;

interface TunnelOptions {
  readonly adminKey: Buffer;
  /** Returns the server's handshake fields; null until it has a cluster. */
  readonly identity: () => Omit<Handshake, 'sessionKey' | 'isFull'> | null;
  readonly openSession: (sourceIp: string | undefined) => Promise<AdminCaller>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The server side of the admin tunnel. Sessions open only for authenticated clients. */
export class AdminTunnels {
  readonly #options: TunnelOptions;
  /** The socket of each open tunnel, with a promise that settles when it has closed. */
  readonly #tunnels = new Map<Socket, Promise<unknown>>();
  #sessionCount = 0;
  #isClosed = false;

  constructor(options: TunnelOptions) {
    this.#options = options;
  }

  /** Takes over the socket of a CONNECT request. */
  readonly accept = (
    { url, headers, socket }: IncomingMessage,
    onAuthenticated: () => void,
  ): void => {
    const { adminKey, clock } = this.#options;
    const [identity, nonce] = [this.#options.identity(), headers[NONCE_HEADER]];
    if (this.#isClosed || identity === null || url !== TUNNEL_TARGET || typeof nonce !== 'string') {
      socket.destroy();
      return;
    }
    const key = secureBytes(ROOT_KEY_BYTES);
    const handshake: Handshake = {
      ...identity,
      isFull: this.#isFull,
      sessionKey: key.toString('base64'),
    };
    const encrypted = encryptText(adminKey, handshakePurpose(nonce), JSON.stringify(handshake));
    socket.write(`HTTP/1.1 200 OK\r\n${HANDSHAKE_HEADER}: ${encrypted}\r\n\r\n`);
    const pipe = new EncryptedPipe(socket, { key, side: 'server', clock, onAuthenticated });
    this.#tunnels.set(
      socket,
      this.#serve(socket, pipe).finally(() => this.#tunnels.delete(socket)),
    );
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const socket of this.#tunnels.keys()) socket.destroy();
    await Promise.all(this.#tunnels.values());
  }

  get #isFull(): boolean {
    return this.#sessionCount >= SESSIONS_MAX;
  }

  async #serve(socket: Socket, pipe: EncryptedPipe): Promise<void> {
    const sourceIp = socket.remoteAddress?.replace(/^::ffff:/, '');
    let opened: Promise<AdminCaller> | undefined;
    const call: ServerCalls['call'] = async (callId, name, input) => {
      try {
        if (socket.destroyed) throw new StoreError('CANCELLED');
        const session = await (opened ??= this.#openSession(sourceIp));
        return await session.call(name, input as never, {
          onProgress: (steps) => client.call('report', callId, steps),
          callerStore: {
            list: () => client.call('list', callId),
            read: (object) => client.call('read', callId, object),
            write: (object, bytes) => client.call('write', callId, object, bytes),
            remove: (object) => client.call('remove', callId, object),
          },
        });
      } catch (error) {
        if (error instanceof StoreError) throw error;
        this.#options.logger.error({ operation: name, error }, 'admin call failed');
        throw new StoreError('INTERNAL', { reason: String(error) });
      }
    };
    const client = openChannel<ClientCalls>({ call }, pipe, 'the caller has disconnected');
    await new Promise((resolve) => socket.once('close', resolve));
    client.close();
    if (opened === undefined) return;
    await opened.then((session) => session.close()).catch(() => undefined);
    this.#sessionCount -= 1;
  }

  #openSession(sourceIp: string | undefined): Promise<AdminCaller> {
    if (this.#isFull)
      throw new StoreError('OVERLOADED', { reason: `${SESSIONS_MAX} commands use this server` });
    this.#sessionCount += 1;
    return this.#options.openSession(sourceIp);
  }
}
