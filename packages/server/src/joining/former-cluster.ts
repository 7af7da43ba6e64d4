/**
 * Detects a wiped server that has bootstrapped a second cluster, which clients may not notice. Its
 * former peers lack its new cluster secret, so they cannot reach it by RPC. If both have the same
 * S3 root credentials configured, the peers use those to alert it on its admin port.
 */
import { createHmac } from 'node:crypto';

import { formatAddress, sendHttp } from '@azimuth/common';
import type { AdminEndpoints, HostPort } from '@azimuth/common';

import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';

const CALL_TIMEOUT_MS = 1_000;

/**
 * Returns the admin route that warns a wiped server that its former cluster still exists. Served
 * only if this startup generated the cluster secret.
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

/** Tells another cluster's server that it runs at one of our members' addresses. Never rejects. */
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
