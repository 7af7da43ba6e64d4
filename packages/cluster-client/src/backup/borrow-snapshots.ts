import { hash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { BACKUP_DOCUMENT, isSound } from '@azimuth/records';
import type { LentSnapshot, MetadataStatus, SnapshotRequest } from '@azimuth/records';

import type { MetadataAdministration } from '../metadata/session-metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { indexGroupsOf, parseIndexGroup } from '../view/index-groups';
import type { Snapshots } from './backup-writer';
import type { Pacing } from './stored-backup';
import { retried } from './stores/backup-store';

/** Tries for a moment in which `root` does not change. */
const ROUNDS_MAX = 5;
const TIMEOUT_MS = 20_000;
const RELEASE_TIMEOUT_MS = 1_000;
/** A lender waits while the groups of the others are read. It would give its loan up. */
const RENEW_MS = 60_000;

/** What a backup needs of the cluster. */
export interface BackupContext extends Pacing {
  readonly metadata: Pick<
    MetadataAdministration,
    'root' | 'queryRoot' | 'queryIndex' | 'status' | 'askNode'
  >;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly random: Random;
  /** The keys that the cluster needs. The first one encrypts the backup. */
  readonly rootKeys: Buffer;
  /** Never ahead of the leader of `root`. */
  leaderNowMs(): number;
  /** The clock by which backups age; see `Lease.elapsedMs`. */
  elapsedMs(): number;
}

interface BorrowedSnapshots extends Snapshots {
  release(): Promise<void>;
}

/**
 * Returns a hash that changes with each change that a backup must have. The log of `root` also
 * grows in an idle cluster, so we take its content, without leases, progress and the catalog.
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
 * Runs `work` on a snapshot of each group from one voter of `root`, if possible from `preferredId`.
 * The groups that it lacks come from its zone, so that the next backup finds the same files. Goes
 * on to the next voter when a node cannot lend, or has a damaged file.
 *
 * S1 Each snapshot has all that was acknowledged before the call.
 * S2 `root` comes last. So it has each bucket, key and placement group that a version names, unless
 *    that was removed in between.
 * S3 When `root` has changed in between, we begin again. After a few rounds S2 must do, or a tenant
 *    that keeps changing a bucket would prevent all backups.
 * S4 No group has split before the last snapshot. The backup would lack the child.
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
    .filter((status) => canLend(status, 'root'))
    .sort((a, b) => cost(a) - cost(b));
  let failure = new StoreError('UNAVAILABLE', { reason: 'no metadata node answers' });
  for (const { nodeId, zone } of voters) {
    const distance = (other: MetadataStatus): number =>
      Number(other.nodeId !== nodeId) + Number(other.zone !== zone);
    const lenders = statuses.toSorted((a, b) => distance(a) - distance(b));
    const lenderOf = (group: string): string =>
      lenders.find((status) => canLend(status, group))?.nodeId ?? nodeId;
    let snapshots: BorrowedSnapshots | undefined;
    try {
      snapshots = await borrowFrom(context, lenderOf);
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

/** True for a voter of the group with a sound replica. */
function canLend({ nodeId, groups }: MetadataStatus, name: string): boolean {
  return groups.some(
    ({ group, integrity, membership }) =>
      group === name && membership.voters.includes(nodeId) && isSound(integrity),
  );
}

async function borrowFrom(
  context: BackupContext,
  lenderOf: (group: string) => string,
): Promise<BorrowedSnapshots> {
  const { metadata, view, clock, random, signal } = context;
  const loanId = random.bytes(16).toString('hex');
  const asked = new Set<string>();
  const send = (nodeId: string, step: SnapshotRequest['step'], timeoutMs: number) =>
    metadata.askNode(nodeId, { kind: 'snapshot', loanId, step }, timeoutMs);
  const ask = (step: Extract<SnapshotRequest['step'], { group: string }>): Promise<unknown> =>
    retried(clock, () => {
      signal.throwIfAborted();
      asked.add(lenderOf(step.group));
      return send(lenderOf(step.group), step, TIMEOUT_MS);
    });
  const tellAll = (action: 'release' | 'renew') =>
    Promise.allSettled(Array.from(asked, (nodeId) => send(nodeId, { action }, RELEASE_TIMEOUT_MS)));
  const keepLoans = (): (() => void) =>
    clock.schedule(RENEW_MS, () => {
      void tellAll('renew');
      stopRenewing = keepLoans();
    });
  let stopRenewing = keepLoans();
  // A loan that is not released expires.
  const release = async (): Promise<void> => {
    stopRenewing();
    await tellAll('release');
  };
  const read: Snapshots['read'] = (group, fileId, offsetBytes) =>
    ask({ action: 'read', group, fileId, offsetBytes }) as Promise<Buffer>;
  try {
    for (let round = 1; ; round += 1) {
      const map = view.map();
      const groups: ({ readonly group: string } & LentSnapshot)[] = [];
      for (const name of [...indexGroupsOf(map), 'root']) {
        const { group } = parseIndexGroup(name);
        const indexMin = await committedIndex(context, name);
        groups.push({
          group,
          ...((await ask({ action: 'lend', group, indexMin })) as LentSnapshot),
        });
      }
      // S4
      for (const name of indexGroupsOf(map)) await committedIndex(context, name);
      if (groups.at(-1)?.mapVersion === map.version || round === ROUNDS_MAX)
        return { groups, lenders: asked.size, read, release };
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
