import { RootKey } from '@azimuth/cluster-client';
import type {
  ClusterView,
  IdentitySnapshot,
  MetadataAdministration,
} from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { MetadataPeer, NetworkContext, Random } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';

import type { StorageInspector } from './storage-inspector';

export const VIEW_POLL_MS = 200;
/** How long to wait for a node's response before treating the node as unavailable. */
export const RESPONSE_TIMEOUT_MS = 5_000;
export const IN_TIME = { timeoutMs: RESPONSE_TIMEOUT_MS };
/** Maximum concurrent queries of one admin operation. */
export const PARALLEL_MAX = 8;

/** Access to the cluster with the `admin` identity. */
export interface ClusterAccess extends NetworkContext {
  readonly metadata: MetadataAdministration;
  readonly view: ClusterView;
  /** Returns this process's cached IAM identities, so that operations need not fetch them. */
  readonly identities?: () => IdentitySnapshot;
  readonly random: Random;
  readonly storage: StorageInspector;
  readonly metadataPeers: readonly MetadataPeer[];
  /** The configured root key, or null. Unverified; see `requireRootKey`. */
  readonly rootKey: Buffer | null;
  /** The access key of the root. Absent when the admin settings do not have it. */
  readonly rootAccessKeyId?: string | undefined;
  /** True if `rootAccessKeyId` may be wrong, as the server started with other root credentials. */
  readonly isRootAccessKeyUnproven?: boolean | undefined;
  /** Name of the region. Null when the admin settings do not have it. */
  readonly region: string | null;
  /** Returns a sentence for each problem that is recorded only in this server's data directory. */
  readonly serverFaults: () => readonly string[];
  /** Tests if a path is reserved for this server's data. Only `azimuth server` provides it. */
  readonly isReservedPath?: ((path: string) => boolean) | undefined;
  /** Control URL of a development cluster's launcher. Absent in any other cluster. */
  readonly gameDayUrl?: string | undefined;
  /** Returns the cluster map, or null if no root leader responds in time. */
  map(timeoutMs: number): Promise<ClusterMap | null>;
  close(): Promise<void>;
}

/** Returns the cluster map. @throws StoreError UNAVAILABLE if no root leader responds */
export async function requireMap(cluster: Pick<ClusterAccess, 'map'>): Promise<ClusterMap> {
  const map = await cluster.map(RESPONSE_TIMEOUT_MS);
  if (map !== null) return map;
  throw new StoreError('UNAVAILABLE', {
    reason: 'no metadata node leads the root group',
    hint: 'run `azimuth metadata list` to see which metadata nodes respond; see docs/operations/recovery.md',
  });
}

/**
 * Returns the configured root keys that the cluster needs, concatenated, the current one first.
 *
 * @throws StoreError KMS_UNAVAILABLE for a missing or wrong key; UNAVAILABLE if the metadata does
 *   not say yet which keys are in use
 */
export async function requireRootKey(cluster: ClusterAccess): Promise<Buffer> {
  return (await recordedRootKey(cluster)).encryptionKeys();
}

/** Waits until the metadata records which root keys are in use. @throws StoreError UNAVAILABLE */
export async function recordedRootKey(cluster: ClusterAccess): Promise<RootKey> {
  await requireMap(cluster);
  const rootKey = new RootKey(cluster, cluster.rootKey);
  for (let waitedMs = 0; rootKey.record === null; waitedMs += VIEW_POLL_MS) {
    if (waitedMs >= RESPONSE_TIMEOUT_MS)
      throw new StoreError('UNAVAILABLE', { reason: 'no gateway has recorded the root key yet' });
    await cluster.view.waitForChange(VIEW_POLL_MS);
  }
  return rootKey;
}
