import type { CallMetadata, CallStatus } from '@azimuth/rpc';

/** What the simulated transport sends over a connection, in place of TLS and HTTP/2. */
export type Frame =
  | { readonly kind: 'clientHello'; readonly certPem: Buffer }
  /** As in TLS 1.3, the client sees the server's certificate even if the server rejects its own. */
  | { readonly kind: 'serverHello'; readonly certPem: Buffer; readonly isAccepted: boolean }
  | { readonly kind: 'ping' | 'pong' }
  | StartFrame
  | StreamFrame;

export interface StartFrame {
  readonly kind: 'start';
  readonly id: number;
  readonly path: string;
  readonly headers: CallMetadata;
  readonly timeoutMs: number | undefined;
}

export type StreamFrame = { readonly id: number } & (
  | { readonly kind: 'message'; readonly message: Buffer }
  | { readonly kind: 'windowUpdate'; readonly sizeBytes: number }
  | { readonly kind: 'halfClose' }
  | { readonly kind: 'end'; readonly status: CallStatus }
);
