import type { StoreError } from '@azimuth/common';
import type { ChildGroup } from '@azimuth/raft';
import { SERIALS_PER_RECOVERY } from '@azimuth/records';
import type { Command, IndexCommandName, IndexCommands, RecoverArgs } from '@azimuth/records';

import { handlerOf } from '../command-context';
import type { CommandContext } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import type { CommandSet } from '../group-state-machine';
import type { LogTime } from '../log-time';
import { applyLifecycle } from './commands/apply-lifecycle';
import { completeUpload } from './commands/complete-upload';
import { moveBody } from './commands/move-body';
import { replaceBlob } from './commands/replace-blob';
import { RESTORE_COMMANDS } from './commands/restore-commands';
import { setEncryption } from './commands/set-encryption';
import { updateVersion } from './commands/update-version';
import { UPLOAD_COMMANDS } from './commands/upload-commands';
import { VERSION_COMMANDS } from './commands/version-commands';
import type { ExpiringRecords } from './expiring-records';
import { HISTORY_COMMANDS } from './history/history-commands';
import { IMPORT_COMMANDS } from './imports/import-commands';
import { IndexState } from './index-state';
import type { IndexHandlers, IndexOptions } from './index-state';
import { LockRefusal } from './lock-trail';
import { corrected, withReservation } from './meter';
import { slotsOfRequest } from './splits/record-slots';
import { SPLIT_COMMANDS } from './splits/split-commands';
import { TOMBSTONE_MS } from './upload-store';

type Args<Name extends IndexCommandName> = IndexCommands[Name]['args'];

/** Quota fraction that version tombstones, change counts and upload tombstones may each use. */
const HISTORY_SHARE = 1 / 8;

const HANDLERS: IndexHandlers = {
  ...VERSION_COMMANDS,
  ...UPLOAD_COMMANDS,
  ...RESTORE_COMMANDS,
  ...SPLIT_COMMANDS,
  ...HISTORY_COMMANDS,
  ...IMPORT_COMMANDS,
  UpdateVersion: updateVersion,
  ApplyLifecycle: applyLifecycle,
  SetEncryption: setEncryption,
  CompleteUpload: completeUpload,
  ReplaceBlob: replaceBlob,
  MoveBody: moveBody,
  FenceGroup: ({ fences }, args) => fences.set(args),
  FenceRegion: ({ region }, args) => region.set(args),
  SetEventConsumer: ({ events }, args) => events.setConsumer(args),
  AdvanceEventConsumer: ({ events }, args) => events.advance(args),
  StartMeter: ({ usage }, { bucketId }) => ({
    isExact: usage.changeMeter(bucketId, (meter) => meter).revision > 0,
  }),

  CorrectMeter({ usage }, args) {
    usage.changeMeter(args.bucketId, (meter) => corrected(meter, args));
  },

  ReserveRoom({ usage }, args, { nowMs }) {
    usage.changeMeter(args.bucketId, (meter) => withReservation(meter, args, nowMs));
    return { nowMs };
  },

  FenceBucket(state, args) {
    const usage = state.usage.setFence(args);
    return { hasVersions: usage.versions > 0, hasUploads: usage.uploads > 0 };
  },

  AcknowledgeOutbox(state, args) {
    for (const id of args.ids) state.outbox.acknowledge(id);
  },

  ReportMissingShards(state, args, { nowMs }) {
    for (const missing of args.missing) state.blobs.reportMissing(missing, nowMs);
  },

  MarkBlobsLost(state, args) {
    for (const blobId of args.blobIds) state.blobs.markLost(blobId);
  },

  MarkBlobsFound(state, args, { nowMs }) {
    for (const missing of args.missing) state.blobs.markFound(missing, args.mustMove, nowMs);
  },
};

export class IndexCommandSet implements CommandSet {
  readonly respondsEarly = true;
  readonly state: IndexState;
  /**
   * Records of removed versions, change counts and ended uploads. They expire early if they take up
   * too much of a size quota. Tombstones of replicated versions must not, and are left out: without
   * its tombstone, a resent copy would undo a delete.
   */
  readonly #history: readonly ExpiringRecords[];
  readonly #expiries: readonly ExpiringRecords[];

  constructor(records: CheckedStore, counters: Counters, options: IndexOptions = {}) {
    this.state = new IndexState(records, counters, options);
    const { deletedReplicas, removed, changes, uploads } = this.state;
    this.#history = [removed.expiry, changes.expiry, uploads.budgetedExpiry];
    this.#expiries = [deletedReplicas.expiry, ...this.#history];
  }

  get children(): readonly ChildGroup[] {
    return this.state.slots.children;
  }

  prepare(command: Command): void {
    const args = command.args as Args<'CommitVersion' | 'CreateUpload'>;
    const { budget } = args;
    if (budget === undefined) return;
    this.state.usage.setPayer(('upload' in args ? args.upload : args).bucketId, budget);
    for (const records of this.#history) records.trim(budget, budget.bytes * HISTORY_SHARE);
  }

  execute(command: Command, context: CommandContext): unknown {
    const handler = handlerOf(HANDLERS, 'command', command.name as IndexCommandName);
    this.state.slots.check(() => slotsOfRequest(command.name, command.args), command.split);
    const { actor, request, tracking, mayReplaceUncopied, budget } =
      command.args as Partial<CommandContext>;
    const isNamed = (actor ?? request ?? tracking ?? mayReplaceUncopied ?? budget) !== undefined;
    const named = isNamed
      ? { ...context, actor, request, tracking, mayReplaceUncopied, budget }
      : context;
    return handler(this.state, command.args as never, named);
  }

  abandon(command: Command, context: CommandContext, refusal: StoreError): void {
    const { nowMs } = context;
    if (refusal instanceof LockRefusal) {
      const { actor } = command.args as Pick<CommandContext, 'actor'>;
      this.state.locks.noteRefusal(refusal.decision, { ...context, actor });
    }
    if (
      ['CommitVersion', 'CommitPart', 'ApplyLifecycle', 'SetEncryption', 'MoveBody'].includes(
        command.name,
      )
    ) {
      const { data } = command.args as Args<'CommitVersion' | 'CommitPart' | 'ApplyLifecycle'>;
      this.state.blobs.abandon(data?.blobs ?? [], nowMs);
    } else if (command.name === 'ReplaceBlob') {
      this.state.blobs.abandon([(command.args as Args<'ReplaceBlob'>).blob], nowMs);
    }
  }

  recover({ group, recovery }: RecoverArgs, nowMs: number): void {
    const { counters, locks } = this.state;
    const { epoch: recoveryEpoch, server, backup, points } = recovery;
    counters.outboxSequence += (recoveryEpoch - counters.recoveryEpoch) * SERIALS_PER_RECOVERY;
    const keptUntilMs = points.find((point) => point.group === group)?.timeMs ?? 0;
    locks.noteRecovery({
      timeMs: nowMs,
      action: 'recover',
      recoveryEpoch,
      server,
      backup,
      keptUntilMs,
    });
  }

  evict({ nowMs, trustedMs, elapsedMs }: LogTime): void {
    this.state.uploads.expiry.evict(trustedMs, nowMs + TOMBSTONE_MS);
    this.state.scans.evict(elapsedMs);
    for (const expiry of this.#expiries) expiry.evict(trustedMs);
  }

  afterApply(): void {
    this.state.slots.updateFilter();
  }

  async load(): Promise<void> {
    this.state.slots.load();
    this.state.uploads.expiry.reload();
    this.state.scans.closeAll();
    this.state.usage.reload();
    this.state.region.reload();
    for (const expiry of this.#expiries) await expiry.load();
    await this.state.events.load();
  }
}
