/**
 * Detects an accidental second cluster. A wiped server may bootstrap again with a new secret that
 * locks out its former peers, while clients' root credentials still work. The peers therefore alert
 * the server on its admin port, and authenticate by proving that they have the same credentials.
 */
import { createHmac } from 'node:crypto';

import { formatAddress, sendHttp } from '@azimuth/common';
import type { AdminEndpoints, HostPort } from '@azimuth/common';

import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';

const CALL_TIMEOUT_MS = 1_000;

/**
 * Returns the admin route by which a wiped server's former peers tell it that it has mistakenly
 * bootstrapped a new cluster. Served only if this startup generated the cluster secret.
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

/** Tells a server with another cluster secret that we expect a member there. Never rejects. */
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
