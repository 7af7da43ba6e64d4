/**
 * Detects an accidental second cluster. A wiped first server may bootstrap with a new cluster
 * secret, which locks out its former peers. With configured root credentials, clients would not
 * notice. So those peers alert it on its admin port, proving that they have the same credentials.
 */
import { createHmac } from 'node:crypto';

import { formatAddress, sendHttp } from '@azimuth/common';
import type { AdminEndpoints, HostPort } from '@azimuth/common';

import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';

const CALL_TIMEOUT_MS = 1_000;

/**
 * The admin route by which former peers tell a wiped server that it has bootstrapped a second
 * cluster. Served only if this startup generated the cluster secret.
 */
export function formerClusterRoute(context: ServerContext): AdminEndpoints['conditions'] {
  const { state, nodes } = context;
  const notice = (): null => {
    const reason = 'a cluster with the same root credentials expects one of its servers here';
    if (state.current.cluster?.metadataPeers.length === 1) {
      nodes.local.onStale({ reason, newer: null });
    }
    return null;
  };
  return { [pathOf(context)]: notice };
}

/** Tells a server with another cluster secret that this cluster expects it. Never rejects. */
export async function notifyForeignServer(
  context: ServerContext,
  { host, port }: HostPort,
): Promise<void> {
  if (context.config.secretKey === undefined) return;
  const adminPort = port - PORT_OFFSETS.metadata + PORT_OFFSETS.admin;
  const url = `http://${formatAddress({ host, port: adminPort })}${pathOf(context)}`;
  const { network, clock } = context;
  const request = { network, clock, timeoutMs: CALL_TIMEOUT_MS, responseBytesMax: 0 };
  await sendHttp(url, request).catch(() => undefined);
}

function pathOf({ keys }: ServerContext): string {
  return `/expected/${createHmac('sha256', keys.secretKey).update('former cluster').digest('hex')}`;
}
