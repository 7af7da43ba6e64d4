import { assert, hasCode, StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { SnapshotManifest } from '@azimuth/records';

import { configurationOf, configurationRecord } from '../core/configuration-entry';
import { LogView } from '../core/log-view';
import { staticConfiguration } from '../core/membership';
import type { ConfigurationRecord, LogIndex, NodeId, Term } from '../core/message';
import type { SnapshotMark } from '../core/ready';
import type { LogDisk } from '../disk/log-disk';
import type { GroupLog } from '../log/log-storage';
import type { Wal, WalOptions } from '../log/wal';
import type { SnapshotStore } from '../snapshot/snapshot-store';

import { removeRebuildMark } from './rebuild-marks';
import { restoreSnapshot } from './restore-snapshot';
import type { Finding, StateMachine } from './state-machine';

export interface GroupRecoveryOptions {
  readonly nodeId: NodeId;
  /** The voters of a new cluster. After its first startup, a log knows its members by itself. */
  readonly voters: readonly NodeId[];
  /** The directory with the log and the votes. */
  readonly disk: LogDisk;
  /** What an empty log directory means: bootstrap, rejoin or join. See {@link WalOptions}. */
  readonly whenEmpty: WalOptions['whenEmpty'];
  /** True after a clean shutdown. State machines skip fsync, so otherwise they are rebuilt. */
  readonly wasCleanShutdown: boolean;
  /** True if the state machines were emptied as a precaution, rather than found corrupt. */
  readonly isStateSuspected?: boolean;
  readonly logger: Logger;
  /** Receives reports of corruption that is being repaired. */
  readonly onFinding?: (finding: Finding) => void;
  /**
   * Checks whether the other voters have every possibly committed entry of our log, which ends at
   * `tail`. Only then may the driver discard a corrupt replica's log to rebuild it from them.
   * Default: always true.
   */
  readonly isHeldByOthers?: (
    group: string,
    tail: { readonly index: LogIndex; readonly term: Term },
  ) => Promise<boolean>;
  /** Called before a Raft group's local replica is discarded, so that its files can be saved. */
  readonly beforeForget?: () => void;
}

interface Group {
  readonly name: string;
  readonly stateMachine: StateMachine;
  readonly store: SnapshotStore;
}

type NodeLog = Pick<Wal, 'group' | 'write' | 'forget'>;

/** Brings log, snapshots and state of each group into agreement before the group runs. */
export class GroupRecovery {
  readonly #options: GroupRecoveryOptions;
  readonly #log: NodeLog;

  constructor(options: GroupRecoveryOptions, log: NodeLog) {
    this.#options = options;
    this.#log = log;
  }

  /**
   * Recovers one Raft group, and returns the membership at the start of its log.
   *
   * @throws StoreError STATE_CORRUPT if the replica is damaged and there is no other voter to copy
   */
  async recover(group: Group, isMarkedForRebuild: boolean): Promise<ConfigurationRecord> {
    const log = this.#log.group(group.name);
    if (isMarkedForRebuild) await this.#forgetMarked(group);
    const { wasCleanShutdown, isStateSuspected = false } = this.#options;
    // Check for a lost snapshot before the state machine is reset below. A sole voter has no peer
    // to recover from, so it must fail here with its state untouched.
    if (!wasCleanShutdown && (group.store.newest?.index ?? 0) < log.snapshotIndex()) {
      await this.#forget(group, new StoreError('STATE_CORRUPT', { snapshot: 'none' }));
    }
    // If the state machine is empty after a clean shutdown, its files were deleted as corrupt. The
    // snapshot may share that corruption, so verify it fully.
    const isSuspected =
      isStateSuspected || (wasCleanShutdown && group.stateMachine.lastApplied() === 0);
    await this.#keepOrResetState(group, log);
    await this.#restoreFromSnapshot(group, log, isSuspected).catch(async (error: unknown) => {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      await this.#forget(group, error);
    });
    return this.#recordStart(group.name, log);
  }

  async #forgetMarked(group: Group): Promise<void> {
    if (await this.#isHeldByOthers(group.name)) {
      const reason = { group: group.name, reason: 'the replica is marked for a rebuild' };
      await this.#forget(group, new StoreError('STATE_CORRUPT', reason));
    }
    await removeRebuildMark(this.#options.disk, group.name);
  }

  /** Empties the state machine if it may not match the log, to be rebuilt from snapshot and log. */
  async #keepOrResetState({ name, stateMachine }: Group, log: GroupLog): Promise<void> {
    const { wasCleanShutdown, isStateSuspected = false } = this.#options;
    const isDamaged = log.hardState().repairIndex > 0;
    const isAhead = stateMachine.lastApplied() > log.lastIndex();
    const isKept = wasCleanShutdown && !isDamaged && !isAhead;
    if (!isKept && stateMachine.lastApplied() > 0) {
      const ofState = isAhead ? 'it is ahead of the log' : 'it was not closed';
      const reason = isDamaged ? 'the log was corrupt' : ofState;
      this.#options.logger.info({ group: name, reason }, 'rebuilding the state of a group');
      await stateMachine.reset();
    } else if (stateMachine.lastApplied() === 0 && log.lastIndex() > 0 && !isDamaged) {
      // The log has entries but the state machine is empty, so it was found corrupt or was reset.
      const finding = { group: name, problem: 'state', remedy: 'local' } as const;
      if (isStateSuspected) this.#options.onFinding?.({ ...finding, isPrecaution: true });
      else if (wasCleanShutdown) this.#options.onFinding?.(finding);
    }
  }

  /** Restores the newest snapshot if the state is behind it. @throws StoreError STATE_CORRUPT */
  async #restoreFromSnapshot(group: Group, log: GroupLog, isSuspected: boolean): Promise<void> {
    const { name, stateMachine, store } = group;
    const snapshot = store.newest;
    const isOlder = snapshot !== null && snapshot.index < log.snapshotIndex();
    if (snapshot !== null && !isOlder && log.term(snapshot.index) !== snapshot.term) {
      // Corruption or a crash has cost the log the snapshot's last entry. The snapshot holds only
      // committed entries, so it can replace the log, provided that it lies past the log's start.
      assert(snapshot.index > log.snapshotIndex(), 'the snapshot belongs to another log');
      const { index, term, configuration } = snapshot;
      await this.#writeStart(name, { index, term, configuration });
    }
    if (stateMachine.lastApplied() < Math.max(log.snapshotIndex(), snapshot?.index ?? 0)) {
      // The state must be restored, but no readable snapshot reaches the start of the log.
      if (snapshot === null || isOlder) {
        throw new StoreError('STATE_CORRUPT', { group: name, snapshot: 'none' });
      }
      if (isSuspected) {
        this.#options.logger.warn({ group: name }, 'reading the whole state; startup waits');
        await this.#requireIntactFiles(group, snapshot);
      }
      await restoreSnapshot(stateMachine, store, snapshot);
      // Verify each record too: a compaction can copy corrupt data into a file that looks intact.
      if (isSuspected) await stateMachine.verify?.();
    }
  }

  /**
   * Verifies a snapshot before it replaces a corrupt store, whose bad files it may share through
   * hard links. Skipped on a sole voter, which has no peer to fetch a better snapshot from.
   */
  async #requireIntactFiles({ name, store }: Group, snapshot: SnapshotManifest): Promise<void> {
    if (isMajority(this.#options.nodeId, await this.#lastConfiguration(name))) return;
    for (const file of snapshot.files) {
      if (await store.isSound(file)) continue;
      throw new StoreError('STATE_CORRUPT', { group: name, file: file.name });
    }
  }

  async #lastConfiguration(name: string): Promise<ConfigurationRecord> {
    const log = this.#log.group(name);
    const start = configurationOf(await this.#recordStart(name, log));
    return configurationRecord(new LogView(log, log.snapshotIndex(), start).configuration);
  }

  /** Returns the Raft membership at the log's start. If there is none, writes the initial one. */
  async #recordStart(group: string, log: GroupLog): Promise<ConfigurationRecord> {
    const configuration = log.snapshotConfiguration() ?? this.#initialConfiguration();
    if (log.snapshotConfiguration() === null) {
      const index = log.snapshotIndex();
      await this.#writeStart(group, { index, term: log.snapshotTerm(), configuration });
    }
    return configuration;
  }

  /** The configuration of a node that has never been part of a cluster. */
  #initialConfiguration(): ConfigurationRecord {
    const { whenEmpty, voters } = this.#options;
    return configurationRecord(staticConfiguration(whenEmpty === 'join' ? [] : voters));
  }

  async #writeStart(group: string, snapshot: SnapshotMark): Promise<void> {
    await this.#log.write([{ group, hardState: null, snapshot, entries: [] }]);
  }

  /**
   * Drops the log, snapshots and state of a Raft group that has no readable snapshot. This replica
   * then abstains from elections until the leader has sent it everything again.
   *
   * @throws StoreError STATE_CORRUPT when there is no other voter to fetch the group from
   */
  async #forget({ name, stateMachine, store }: Group, reason: StoreError): Promise<void> {
    const record = await this.#lastConfiguration(name);
    if (isMajority(this.#options.nodeId, record)) {
      const detail = {
        ...reason.detail,
        reason: `the metadata of ${name} is corrupt, and no other node has it`,
        hint: 'restore a backup: `azimuth backup restore`',
      };
      throw new StoreError('STATE_CORRUPT', detail, reason);
    }
    this.#options.logger.error({ group: name, error: reason }, 'rebuilding a group from its peers');
    this.#options.beforeForget?.();
    // `forget` drops the log, and durably bars this replica from voting until it is resent. Call it
    // first, so that a crash cannot leave a voter whose snapshots or state are already erased.
    await this.#log.forget(name, record);
    await store.sweep(Infinity);
    await store.setCorrupt(false);
    await stateMachine.reset();
    this.#options.onFinding?.({ group: name, problem: 'state', remedy: 'peers' });
  }

  /**
   * True if the other voters have all entries that rebuilding this replica would drop. Until they
   * do, a rebuild could leave an acknowledged entry with a single copy.
   */
  async #isHeldByOthers(name: string): Promise<boolean> {
    const { isHeldByOthers, logger } = this.#options;
    const log = this.#log.group(name);
    const index = log.lastIndex();
    const tail = { index, term: log.term(index) ?? log.snapshotTerm() };
    if (isHeldByOthers === undefined || (await isHeldByOthers(name, tail))) return true;
    logger.error(
      { group: name, tail },
      'no peer confirmed that it has the log; keeping the corrupt replica',
    );
    return false;
  }
}

/** True if `nodeId` alone is a majority, so that other nodes may lack its committed entries. */
export function isMajority(nodeId: NodeId, { voters, outgoing }: ConfigurationRecord): boolean {
  return [voters, outgoing].some((set) => set?.length === 1 && set[0] === nodeId);
}
