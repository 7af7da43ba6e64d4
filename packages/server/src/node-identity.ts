import type { TlsMaterial } from '@azimuth/rpc';

/** The certificates that a server passes to a node. Plain data, so it can be sent to a worker. */
export interface NodeIdentity {
  readonly tls: TlsMaterial;
  readonly adminTls: TlsMaterial;
  readonly data: string;
}
