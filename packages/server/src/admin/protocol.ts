/**
 * The admin API on the admin port of a server, for holders of the cluster secret. See
 * docs/decisions/0050-admin-api-for-all-commands.md.
 *
 * 1. The client sends an HTTP CONNECT request with a nonce.
 * 2. The server responds with a `Handshake`, sealed for that nonce with the cluster's admin key.
 * 3. Both call each other through a `SealedPipe` under the session key of the handshake.
 */
import type { OperationName } from '@azimuth/admin';

/** The target of the CONNECT request. The port is the version of the protocol. */
export const TUNNEL_TARGET = 'azimuth-admin:1';
export const NONCE_HEADER = 'azimuth-nonce';
export const HANDSHAKE_HEADER = 'azimuth-handshake';

export interface Handshake {
  /** 32 random bytes, in base64. */
  readonly sessionKey: string;
  readonly clusterId: string;
  /** The name of the server. */
  readonly name: string;
  readonly isReady: boolean;
  /** True when the server has no room for another session. */
  readonly isFull: boolean;
}

export interface ServerCalls {
  call(callId: number, name: OperationName, input: unknown): Promise<unknown>;
}

/** What a running operation asks of its caller. It awaits each response, so nothing queues up. */
export interface ClientCalls {
  report(callId: number, steps: readonly unknown[]): Promise<void>;
  list(callId: number): Promise<readonly string[]>;
  read(callId: number, name: string): Promise<Buffer | null>;
  write(callId: number, name: string, bytes: Buffer): Promise<void>;
  remove(callId: number, name: string): Promise<void>;
}

export function handshakePurpose(nonce: string): string {
  return `${TUNNEL_TARGET} ${nonce}`;
}
