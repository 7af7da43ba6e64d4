/**
 * A wiped first server may have lost the cluster secret too. It founds a cluster with a new one,
 * which the old servers cannot enter. If the root credentials come from the settings, clients would
 * notice nothing. So the old servers prove on the admin port that they have these credentials.
 */
import { createHmac } from 'node:crypto';

import { formatAddress, sendHttp } from '@azimuth/common';
import type { AdminEndpoints } from '@azimuth/common';
import type { Address } from '@azimuth/rpc';

import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';

const CALL_TIMEOUT_MS = 1_000;

/** The route that the old servers call. Only for the run that has created the cluster secret. */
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

/** Calls a server with another cluster secret, given its metadata port. Never rejects. */
export async function tellStranger(context: ServerContext, { host, port }: Address): Promise<void> {
  if (context.config.secretKey === undefined) return;
  const adminPort = port - PORT_OFFSETS.metadata + PORT_OFFSETS.admin;
  const url = `http://${formatAddress({ host, port: adminPort })}${pathOf(context)}`;
  const { network, clock } = context;
  const request = { network, clock, timeoutMs: CALL_TIMEOUT_MS, answerBytesMax: 0 };
  await sendHttp(url, request).catch(() => undefined);
}

function pathOf({ keys }: ServerContext): string {
  return `/expected/${createHmac('sha256', keys.secretKey).update('former cluster').digest('hex')}`;
}
