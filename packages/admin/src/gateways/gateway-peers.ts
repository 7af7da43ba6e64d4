/**
 * Queries other gateways about the requests they serve. Each registers its address in the root Raft
 * group, and responds on its S3 port. Messages are encrypted with the cluster's root key.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import {
  encryptText,
  formatAddress,
  getOrAdd,
  mapLimited,
  secureBytes,
  sendHttp,
  StoreError,
  tryDecryptText,
} from '@azimuth/common';
import type { HostPort } from '@azimuth/common';
import type { Job } from '@azimuth/runtime';

import type { ClusterAccess } from '../cluster-access';
import type { PeerQuery, PeerResponses, QueryWorkers } from './peer-queries';

export const PEER_PATH = '/_azimuth/peer';
const QUERY_PURPOSE = 'gateway-question';
const RESPONSE_TIMEOUT_MS = 1_000;
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024;
const PEERS_IN_PARALLEL = 32;
/** Maximum age of a query from another gateway. Equal to the clock skew that SigV4 allows. */
const QUERY_AGE_MS_MAX = 15 * 60_000;
/** Time until an unresponsive gateway is deregistered. A partitioned one registers again. */
const FORGET_AFTER_MS = 10 * 60_000;
const RETRY_PAUSE_MS = 3_000;

interface Envelope {
  readonly question: PeerQuery;
  readonly nonce: string;
  readonly timeMs: number;
}

function directoryOf(access: DocumentAccess): Documents<HostPort> {
  return new Documents(access, 'gateway');
}

/** The job that keeps a gateway's address registered. It writes only when the entry is wrong. */
export function listGatewayJob(access: DocumentAccess, nodeId: string, own: HostPort): Job {
  const directory = directoryOf(access);
  const isOwn = (other?: HostPort): boolean => other?.host === own.host && other.port === own.port;
  return {
    name: 'gateway-address',
    intervalMs: 60_000,
    retryMs: 1_000,
    async run() {
      const listed = directory.all();
      if (isOwn(listed.get(nodeId))) return;
      // Remove old entries with our address, or traffic reports would count this gateway twice.
      for (const [name, address] of listed)
        if (isOwn(address)) await directory.update(name, () => null);
      await directory.update(nodeId, () => own);
    },
  };
}

/** Returns the encrypted response to an encrypted peer query; null if it is forged or expired. */
export async function respondToPeer(
  queryWorkers: QueryWorkers,
  rootKey: Buffer,
  ciphertext: string,
  nowMs: number,
) {
  const text = tryDecryptText(rootKey, QUERY_PURPOSE, ciphertext);
  if (text === null) return null;
  const { question: query, nonce, timeMs } = JSON.parse(text) as Envelope;
  if (Math.abs(nowMs - timeMs) > QUERY_AGE_MS_MAX) return null;
  const response = await queryWorkers(query);
  return encryptText(rootKey, `gateway-answer:${nonce}`, JSON.stringify(response));
}

/** When each gateway's current run of failed queries began, and when it last failed. */
const failures = new WeakMap<object, Map<string, { sinceMs: number; lastMs: number }>>();

/** Queries all gateways. An unresponsive gateway's response is null. */
export function queryGateways<Kind extends PeerQuery['kind']>(
  cluster: ClusterAccess,
  queryFor: (nodeId: string) => PeerQuery & { readonly kind: Kind },
): Promise<(readonly [nodeId: string, response: PeerResponses[Kind] | null])[]> {
  const { clock, view } = cluster;
  const directory = directoryOf(cluster);
  const failing = getOrAdd(failures, view, () => new Map());
  return mapLimited([...directory.all()], PEERS_IN_PARALLEL, async ([nodeId, address]) => {
    const { sinceMs = clock.monotonicMs(), lastMs = -Infinity } = failing.get(nodeId) ?? {};
    if (clock.monotonicMs() < lastMs + RETRY_PAUSE_MS) return [nodeId, null] as const;
    const response = (await queryPeer(cluster, address, queryFor(nodeId))) as
      PeerResponses[Kind] | null;
    failing.delete(nodeId);
    if (response !== null) return [nodeId, response] as const;
    if (clock.monotonicMs() < sinceMs + FORGET_AFTER_MS)
      failing.set(nodeId, { sinceMs, lastMs: clock.monotonicMs() });
    else void directory.update(nodeId, () => null).catch(() => null);
    return [nodeId, null] as const;
  });
}

async function queryPeer(
  { rootKey, network, clock }: ClusterAccess,
  { host, port }: HostPort,
  query: PeerQuery,
): Promise<unknown> {
  if (rootKey === null) return null;
  const nonce = secureBytes(16).toString('hex');
  const envelope: Envelope = { question: query, nonce, timeMs: clock.wallMs() };
  const url = `http://${formatAddress({ host, port })}${PEER_PATH}`;
  const response = await sendHttp(url, {
    method: 'POST',
    // A host name without a dot is never taken for a virtual-hosted bucket.
    headers: { host: 'gateway' },
    body: Buffer.from(encryptText(rootKey, QUERY_PURPOSE, JSON.stringify(envelope))),
    timeoutMs: RESPONSE_TIMEOUT_MS,
    responseBytesMax: RESPONSE_BYTES_MAX,
    network,
    clock,
  }).catch((error: unknown) => {
    if (error instanceof StoreError) return null;
    throw error;
  });
  const text =
    response && tryDecryptText(rootKey, `gateway-answer:${nonce}`, response.body.toString());
  return JSON.parse(text ?? 'null');
}
