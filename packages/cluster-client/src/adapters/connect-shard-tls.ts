import type { Socket } from 'node:net';
import { connect } from 'node:tls';

import type { HostPort } from '@azimuth/common';
import { checkPeerIdentity, secureContextOf } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';

/** Opens mutual TLS to a storage node. SNI carries `diskId`, to reach that disk's process. */
export function connectShardTls(
  { host, port }: HostPort,
  tls: TlsMaterial,
  { clusterId, nodeId, diskId }: Record<'clusterId' | 'nodeId' | 'diskId', string>,
): Socket {
  const expected = { clusterId, expectedRole: 'storage' as const, expectedNodeId: nodeId };
  return connect({
    host,
    port,
    servername: diskId,
    secureContext: secureContextOf(tls),
    checkServerIdentity: (_host, certificate) => checkPeerIdentity(certificate, expected),
  });
}
