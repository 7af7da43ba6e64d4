import type { TlsMaterial } from '@azimuth/rpc';

/** What a server gives to its nodes, instead of files. It is plain data, so a worker can get it. */
export interface NodeIdentity {
  readonly tls: TlsMaterial;
  readonly adminTls: TlsMaterial;
  /** The data directory of the server. */
  readonly data: string;
}
