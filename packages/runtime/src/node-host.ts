import type { LocalNodes } from '@azimuth/cluster-client';
import { invalidArgument } from '@azimuth/common';
import type { AdminEndpoints, Listen, NodeConfig, Siblings } from '@azimuth/common';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';
import type { Registry } from 'prom-client';

import type { Host } from './host';

/** What a node shows on an admin port. */
export interface NodeEndpoints extends AdminEndpoints {
  readonly registry: Registry;
}

export interface NodeHost {
  readonly host: Host;
  readonly local: LocalNodes;
  /** The node's TLS identity, when the server supplies it instead of `tlsDirectory`. */
  readonly tls?: TlsMaterial | undefined;
  /** The TLS identity and the server's state with which a gateway serves the admin API. */
  readonly admin?:
    | {
        readonly tls: TlsMaterial;
        serverFaults(): readonly string[];
        readonly isReservedPath: (path: string) => boolean;
      }
    | undefined;
  /** True while this process is still starting its other roles, which would delay requests. */
  readonly isBusy?: () => boolean;
  /** Present when the node runs in one of a server's worker processes. */
  readonly worker?: { readonly siblings: Siblings; readonly listen: Listen } | undefined;
  /** Publishes the metrics and the health of the node until `close`. */
  serveAdmin(
    endpoints: NodeEndpoints,
    config: Pick<NodeConfig, 'host' | 'listenHost' | 'adminPort'>,
  ): Promise<{ readonly port: number; close(): Promise<void> }>;
}

/** Loads a node's TLS identity. @throws StoreError INVALID_ARGUMENT, UNAUTHENTICATED */
export function tlsOfNode(
  config: Pick<NodeConfig, 'tlsDirectory' | 'addressMap'>,
  { tls, host }: NodeHost,
): TlsMaterial {
  const { tlsDirectory, addressMap } = config;
  if (tls !== undefined) return { ...tls, addressMap };
  if (tlsDirectory !== undefined) return loadTlsMaterial(host.files, tlsDirectory, addressMap);
  throw invalidArgument('the setting tlsDirectory is missing');
}
