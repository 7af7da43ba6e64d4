/**
 * The admin tunnel: the admin API on a server's admin port, for holders of the cluster secret. See
 * docs/decisions/0050-admin-api-for-all-commands.md.
 *
 * 1. The client sends an HTTP CONNECT request with a nonce.
 * 2. The server returns a `Handshake`, bound to the nonce and encrypted with a key derived from the
 *    cluster secret.
 * 3. Both call each other through an `EncryptedPipe` under the handshake's session key.
 */
import type { OperationName } from '@azimuth/admin';

/** The target of the CONNECT request. The port is the version of the protocol. */
export const TUNNEL_TARGET = 'azimuth-admin:1';
export const NONCE_HEADER = 'azimuth-nonce';
export const HANDSHAKE_HEADER = 'azimuth-handshake';

export interface Handshake {
  /** Encrypts the admin connection after this handshake: 32 random bytes, in base64. */
  readonly sessionKey: string;
  readonly clusterId: string;
  readonly name: string;
  readonly isReady: boolean;
  /** True when the server is at its admin session limit. */
  readonly isFull: boolean;
}

export interface ServerCalls {
  call(callId: number, name: OperationName, input: unknown): Promise<unknown>;
}

/** Callbacks from a running operation to its client. Each is awaited, for backpressure. */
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
