import { hash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { BACKUP_DOCUMENT, isSound } from '@azimuth/records';
import type { PinnedSnapshot, MetadataStatus, SnapshotRequest } from '@azimuth/records';

import type { MetadataAdministration } from '../metadata/session-metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { indexGroupsOf, parseIndexGroup } from '../view/index-groups';
import type { Snapshots } from './backup-writer';
import type { Throttling } from './stored-backup';
import { retried } from './stores/backup-store';

/** Most attempts to snapshot all Raft groups. A concurrent root group change forces a retry. */
const ROUNDS_MAX = 5;
const TIMEOUT_MS = 20_000;
const RELEASE_TIMEOUT_MS = 1_000;
/** How often a backup renews the pins that keep its Raft snapshots from being deleted. */
const RENEW_MS = 60_000;

export interface BackupContext extends Throttling {
  readonly metadata: Pick<
    MetadataAdministration,
    'root' | 'queryRoot' | 'queryIndex' | 'status' | 'callNode'
  >;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly random: Random;
  /** The root keys that the cluster needs, concatenated. The first encrypts the backup. */
  readonly rootKeys: Buffer;
  /** Returns a lower bound on the root leader's wall clock. */
  leaderNowMs(): number;
  /** Returns the cluster's cumulative uptime, by which the age of backups is measured. */
  elapsedMs(): number;
}

interface PinnedSnapshots extends Snapshots {
  release(): Promise<void>;
}

/**
 * Hashes the metadata, to detect that nothing has changed since the last backup. For the root Raft
 * group it hashes records, not the log index, which leases and job progress advance even when idle.
 */
export async function stateHashOf(context: BackupContext): Promise<string> {
  const { view } = context;
  const { settings, nodes, disks, groups, intents = [], regionState } = view.map();
  const documents = [...view.documents()].filter(
    ([name]) => !name.startsWith(`${BACKUP_DOCUMENT}/`),
  );
  const records = [nodes, disks, groups, intents, view.buckets(), documents].flatMap((each) =>
    Array.from<unknown, string>(each, (record) => JSON.stringify(record)).sort(),
  );
  const state = [settings, regionState, view.identities().revision, records];
  for (const group of indexGroupsOf(view.map())) state.push(await committedIndex(context, group));
  return hash('sha256', JSON.stringify(state)).slice(0, 32);
}

/**
 * Pins a snapshot of each Raft group and runs `work` on them. They come from one voter of `root`,
 * preferably `preferredId`, since backups share files only if taken from the same replica. Groups
 * that it does not host come from nodes in its zone. If pinning fails or a file is corrupt, the
 * next voter is tried.
 *
 * S1 Each snapshot has every write that was acknowledged before the call.
 * S2 `root` is pinned last. So it has each bucket, KMS key and placement group that a version
 *    references, unless that was removed during the pinning.
 * S3 If `root` changed during the pinning, we start over. Retries are limited, or a tenant that
 *    keeps changing a bucket would prevent all backups.
 * S4 No index group has split during the pinning, or the backup would lack the new group.
 *
 * @throws StoreError the error of the last node that was tried
 */
export async function withSnapshots<Result>(
  context: BackupContext,
  preferredId: string | null,
  work: (snapshots: Snapshots, nodeId: string) => Promise<Result>,
): Promise<Result> {
  const cost = ({ nodeId, groups }: MetadataStatus): number =>
    nodeId === preferredId ? -1 : groups.filter(({ role }) => role === 'leader').length;
  const statuses = await context.metadata.status();
  const voters = statuses
    .filter((status) => canServeSnapshot(status, 'root'))
    .sort((a, b) => cost(a) - cost(b));
  let failure = new StoreError('UNAVAILABLE', { reason: 'no metadata node responds' });
  for (const { nodeId, zone } of voters) {
    const distance = (other: MetadataStatus): number =>
      Number(other.nodeId !== nodeId) + Number(other.zone !== zone);
    const sources = statuses.toSorted((a, b) => distance(a) - distance(b));
    const sourceOf = (group: string): string =>
      sources.find((status) => canServeSnapshot(status, group))?.nodeId ?? nodeId;
    let snapshots: PinnedSnapshots | undefined;
    try {
      snapshots = await pinSnapshots(context, sourceOf);
      return await work(snapshots, nodeId);
    } catch (error) {
      if (!(error instanceof StoreError) || context.signal.aborted) throw error;
      if (snapshots !== undefined && error.code !== 'STATE_CORRUPT') throw error;
      failure = error;
    } finally {
      await snapshots?.release();
    }
  }
  throw failure;
}

/** True when the node is a voter of the Raft group `name` and its replica is intact. */
function canServeSnapshot({ nodeId, groups }: MetadataStatus, name: string): boolean {
  return groups.some(
    ({ group, integrity, membership }) =>
      group === name && membership.voters.includes(nodeId) && isSound(integrity),
  );
}

async function pinSnapshots(
  context: BackupContext,
  sourceOf: (group: string) => string,
): Promise<PinnedSnapshots> {
  const { metadata, view, clock, random, signal } = context;
  const pinId = random.bytes(16).toString('hex');
  const pinningNodes = new Set<string>();
  const send = (nodeId: string, step: SnapshotRequest['step'], timeoutMs: number) =>
    metadata.callNode(nodeId, { kind: 'snapshot', loanId: pinId, step }, timeoutMs);
  const request = (step: Extract<SnapshotRequest['step'], { group: string }>): Promise<unknown> =>
    retried(clock, () => {
      signal.throwIfAborted();
      pinningNodes.add(sourceOf(step.group));
      return send(sourceOf(step.group), step, TIMEOUT_MS);
    });
  const broadcast = (action: 'release' | 'renew') =>
    Promise.allSettled(
      Array.from(pinningNodes, (nodeId) => send(nodeId, { action }, RELEASE_TIMEOUT_MS)),
    );
  const renewPins = (): (() => void) =>
    clock.schedule(RENEW_MS, () => {
      void broadcast('renew');
      stopRenewing = renewPins();
    });
  let stopRenewing = renewPins();
  // Best effort: a pin that is not released expires.
  const release = async (): Promise<void> => {
    stopRenewing();
    await broadcast('release');
  };
  const read: Snapshots['read'] = (group, fileId, offsetBytes) =>
    request({ action: 'read', group, fileId, offsetBytes }) as Promise<Buffer>;
  try {
    for (let round = 1; ; round += 1) {
      const map = view.map();
      const groups: ({ readonly group: string } & PinnedSnapshot)[] = [];
      for (const name of [...indexGroupsOf(map), 'root']) {
        const { group } = parseIndexGroup(name);
        const indexMin = await committedIndex(context, name);
        groups.push({
          group,
          ...((await request({ action: 'lend', group, indexMin })) as PinnedSnapshot),
        });
      }
      // This query throws if the index group has split since: the backup would lack its child (S4).
      for (const name of indexGroupsOf(map)) await committedIndex(context, name);
      if (groups.at(-1)?.mapVersion === map.version || round === ROUNDS_MAX)
        return { groups, sourceCount: pinningNodes.size, read, release };
    }
  } catch (error) {
    await release();
    throw error;
  }
}

/** Returns a log index that is at least that of each acknowledged change. */
function committedIndex(
  { metadata, clock, signal }: BackupContext,
  group: string,
): Promise<number> {
  return retried(clock, async () => {
    let index = null as number | null;
    const options = { signal, onLogIndex: (at: number | null) => (index = at) };
    if (group === 'root') await metadata.queryRoot('GetLease', { name: 'curator' }, options);
    else await metadata.queryIndex(group, 'CountOutbox', {}, options);
    if (index === null) throw new StoreError('UNAVAILABLE', { group });
    return index;
  });
}
