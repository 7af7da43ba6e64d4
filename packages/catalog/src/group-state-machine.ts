import {
  assert,
  hasCode,
  isResourceExhaustion,
  required,
  requireFormat,
  StoreError,
  sumOf,
} from '@azimuth/common';
import { ApplyError } from '@azimuth/raft';
import type {
  ChildGroup,
  CommittedEntry,
  KeptFile,
  ResultListener,
  StateFile,
  StateMachine,
} from '@azimuth/raft';
import { decodeRecord, encodeRecord, RECOVER, serialOf } from '@azimuth/records';
import type {
  Command,
  RecoverArgs,
  SessionResponse,
  SnapshotFile,
  StateMark,
} from '@azimuth/records';

import type { CommandContext } from './command-context';
import { countersOf, counterValues } from './counters';
import type { Counters } from './counters';
import { DeduplicationTable } from './deduplication-table';
import { CheckedStore } from './engine/checked-store';
import type { KeyValueStore, StoreFiles } from './engine/key-value-store';
import { ALL_RECORDS, StateScan } from './engine/state-scan';
import { decodeEntry, describeFailure } from './entry-codec';
import type { DecodedEntry } from './entry-codec';
import { advanceLogTime, plainLogTime } from './log-time';
import type { LogTime } from './log-time';

const META_KEY = Buffer.from('m');
const STATE_FORMAT_VERSION = 8;
const NO_PAGE = new Uint8Array(0);
/**
 * Version of the code that applies Raft entries. Raise it whenever an entry's effect, or the way it
 * is hashed, changes: replicas of equal version compare those hashes to detect divergence.
 */
export const APPLY_VERSION = 28;
/** Stands in for `APPLY_VERSION` when a digest covers entries applied by different versions. */
const MIXED_VERSIONS = 0;
/**
 * The running hash by which replicas compare their state restarts after this many log entries. A
 * software upgrade makes the hash incomparable, and the restart lets comparisons resume.
 */
const ENTRIES_PER_CHAIN = 100_000;
/** Replicas record a state digest every this many entries, to compare them at equal indexes. */
const ENTRIES_PER_DIGEST = 1_000;
const DIGESTS_MAX = 16;

/** The commands and apply hooks of one kind of Raft group: root or index. */
export interface CommandSet {
  /**
   * Computes and records the effect of a command, synchronously, from records and context alone.
   *
   * @throws StoreError the reason of a refusal, before anything was changed
   */
  execute(command: Command, context: CommandContext): unknown;
  /** Called before each log entry is applied, even an entry without a command. */
  enter?(entry: CommittedEntry, command: Command | undefined, nowMs: number): void;
  /** Releases the data of a rejected command, such as its uploaded blobs. */
  abandon?(command: Command, context: CommandContext, refusal: StoreError): void;
  /** Applies the log entry that marks a disaster recovery. `recoveryEpoch` is raised afterwards. */
  recover?(args: RecoverArgs, nowMs: number): void;
  /** Removes a bounded number of expired records. */
  evict?(time: LogTime): void;
  /** Runs before a command, e.g. for quota bookkeeping. Its writes stay if the command fails. */
  prepare?(command: Command): void;
  /** Called when the log's clock goes back to `nowMs`, to correct future-dated timestamps. */
  stepBack?(nowMs: number): void;
  /** Rebuilds the in-memory state after the store is opened, reset or replaced by a snapshot. */
  load(index: number, nowMs: number): Promise<void>;
  /** Called once the changes of all log entries up to `index` are written to the store. */
  afterApply?(index: number): void;
  /** True to respond before changes are stored. Safe only if no proposer relies on `afterApply`. */
  readonly respondsEarly?: boolean;
  readonly children?: readonly ChildGroup[];
}

export type CommandSetFactory<T extends CommandSet> = (
  records: CheckedStore,
  counters: Counters,
) => T;

type Meta = [
  version: number,
  index: number,
  nowMs: number,
  digestHigh: number,
  digestLow: number,
  counters: number[],
  /** The state machine version that computed the state hash; `MIXED_VERSIONS` if several did. */
  chainVersion: number,
  openPage: Uint8Array,
  /** The last applied entry's timestamps. Absent while all entries have an older format. */
  time?: LogTime,
];

/**
 * What all Raft state machines share: entry timestamps, deduplication of retried commands, batched
 * writes and snapshots. `apply` returns encoded `SessionResponse`s, or null for a no-op.
 *
 * A1 The state after an entry depends only on the state before it and on the entry.
 * A2 The applied index is written atomically with the effects of the entries.
 * A3 An entry that throws leaves nothing behind: its batch is dropped and applied again without it.
 */
export class GroupStateMachine<T extends CommandSet> implements StateMachine {
  readonly #store: KeyValueStore;
  readonly #records: CheckedStore;
  readonly #counters: Counters;
  readonly #deduplication: DeduplicationTable;
  readonly commands: T;
  readonly stateScan: StateScan;
  readonly applyVersion: number;
  #digests: StateMark[] = [];
  #chainVersion: number;
  #lastApplied = 0;
  #visibleIndex = 0;
  #time = plainLogTime(0);
  #isCorrupt = false;
  #isRollingBack = false;

  private constructor(
    store: KeyValueStore,
    create: CommandSetFactory<T>,
    scanPeriodMs: number,
    applyVersion: number,
  ) {
    this.applyVersion = applyVersion;
    this.#chainVersion = applyVersion;
    this.#store = store;
    this.#records = new CheckedStore(store);
    this.#counters = countersOf([]);
    this.#deduplication = new DeduplicationTable(this.#records, this.#counters);
    this.commands = create(this.#records, this.#counters);
    this.stateScan = new StateScan(this.#records, {
      metaKey: META_KEY,
      periodMs: scanPeriodMs,
      indexOf: (content) => (decodeRecord(content) as Meta)[1],
    });
  }

  /**
   * Opens the state machine. A corrupt store is emptied, for Raft to restore it.
   *
   * @param scanPeriodMs how often to open a store snapshot for an integrity scan. If set, the
   *   caller must drive the scans with `stateScan.read`, or the snapshot stays open.
   */
  static async open<T extends CommandSet>(
    store: KeyValueStore,
    create: CommandSetFactory<T>,
    scanPeriodMs = Infinity,
    applyVersion = APPLY_VERSION,
  ): Promise<GroupStateMachine<T>> {
    const machine = new GroupStateMachine(store, create, scanPeriodMs, applyVersion);
    try {
      // Without an applied-index record, the store is new or a snapshot restore was interrupted.
      if (store.get(META_KEY) === undefined) await store.clear();
      await machine.#load();
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      await machine.reset();
    }
    return machine;
  }

  lastApplied(): number {
    return this.#lastApplied;
  }

  /** The last log entry that reads see. Unlike `lastApplied`, it may not be in the store yet. */
  get visibleIndex(): number {
    return this.#visibleIndex;
  }

  /** The timestamp of the last applied log entry. */
  get nowMs(): number {
    return this.#time.nowMs;
  }

  get time(): LogTime {
    return this.#time;
  }

  get counters(): Readonly<Counters> {
    return this.#counters;
  }

  /** True while a failed batch is rolled back (A3). Reads must not be served meanwhile. */
  get isRollingBack(): boolean {
    return this.#isRollingBack;
  }

  /**
   * Applies committed entries and returns their encoded responses.
   * @throws ApplyError; StoreError STATE_CORRUPT, after which the replica must be reopened
   */
  async apply(
    entries: readonly CommittedEntry[],
    onResult?: ResultListener,
  ): Promise<readonly (Buffer | null)[]> {
    const responses: (Buffer | null)[] = [];
    const lateRefusals = new Map<number, StoreError>();
    const onEarlyResult = this.commands.respondsEarly === true ? onResult : undefined;
    let failure: EntryThrew | null = null;
    let endIndex = Infinity;
    let rest = entries;
    do {
      try {
        responses.push(...(await this.#applyBatch(rest, lateRefusals, onEarlyResult)));
      } catch (error) {
        if (!(error instanceof EntryThrew)) throw error;
        await this.#rollBack();
        const { entry, cause } = error;
        // Every replica throws the same StoreError, so it is a valid result. Redo the rolled-back
        // batch, this time returning the error for this entry instead of executing it.
        if (cause instanceof StoreError && !lateRefusals.has(entry.index)) {
          lateRefusals.set(entry.index, cause);
        } else {
          [failure, endIndex] = [error, entry.index];
        }
      }
      if (responses.length > 0 && this.#isSplitAt(this.#lastApplied)) return responses;
      rest = entries.slice(responses.length).filter(({ index }) => index < endIndex);
    } while (rest.length > 0);
    if (failure === null) return responses;
    throw new ApplyError(describeFailure(failure.entry, failure.cause), responses, failure.cause);
  }

  get children(): readonly ChildGroup[] | undefined {
    return this.commands.children;
  }

  #isSplitAt(index: number): boolean {
    return this.children?.at(-1)?.start?.index === index;
  }

  async #rollBack(): Promise<void> {
    this.#isRollingBack = true;
    await this.#markingCorruption(this.#load());
    this.#isRollingBack = false;
  }

  /**
   * Running state hashes, for replicas to compare: at recent multiples of `ENTRIES_PER_DIGEST`, and
   * now. Empty from an upgrade of `APPLY_VERSION` until the hash next restarts, because a hash that
   * covers entries applied by two code versions may differ between healthy replicas.
   */
  get digests(): readonly StateMark[] {
    if (this.#chainVersion === MIXED_VERSIONS) return [];
    // `#hash()` includes applied entries not yet written to the store, as does `#visibleIndex`.
    return [...this.#digests, { index: this.#visibleIndex, hash: this.#hash() }];
  }

  /**
   * Applies entries in one write. Ends the batch early if a periodic hash of all records
   * (`StateScan`) is due, because that reads the store and would miss unwritten changes.
   */
  async #applyBatch(
    entries: readonly CommittedEntry[],
    refusals: ReadonlyMap<number, StoreError>,
    onResult: ResultListener | undefined,
  ): Promise<(Buffer | null)[]> {
    const responses: (Buffer | null)[] = [];
    let index = this.#lastApplied;
    this.#records.beginBatch();
    try {
      for (const entry of entries) {
        assert(entry.index === index + 1, 'entry does not follow the last applied');
        try {
          const decoded = entry.data.length === 0 ? null : decodeEntry(entry.data);
          const time = this.#timeAfter(decoded);
          const isScanDue = this.stateScan.isDue(this.nowMs, time.nowMs);
          if (isScanDue && responses.length > 0) break;
          if (isScanDue) this.stateScan.begin();
          index = entry.index;
          this.#enter(entry, decoded, time);
          responses.push(decoded && this.#applyCommand(entry, decoded, refusals.get(index)));
        } catch (error) {
          throw isLocalFault(error) ? error : new EntryThrew(entry, error);
        }
        if (index % ENTRIES_PER_DIGEST === 0) this.#noteDigest(index);
        if (this.#isSplitAt(index)) break;
      }
      this.#putMeta(index);
      this.#visibleIndex = index;
      responses.forEach((response, at) => onResult?.(required(entries[at], 'entry'), response));
      await this.#records.write();
    } catch (error) {
      throw this.#markIfCorrupt(error);
    }
    this.#lastApplied = index;
    this.commands.afterApply?.(index);
    return responses;
  }

  listFiles(): Promise<readonly StateFile[]> {
    if (this.#isCorrupt) return Promise.reject(new StoreError('STATE_CORRUPT'));
    return this.#markingCorruption(this.#files.list());
  }

  async restore(files: readonly KeptFile[]): Promise<void> {
    // Reset the time of the last applied entry. `#load` sets it from the restored snapshot.
    this.#time = plainLogTime(0);
    await this.stateScan.discard();
    await this.#markingCorruption(this.#files.restore(files).then(() => this.#load()));
    // Every snapshot has a record of its applied index. If none is found, the snapshot is corrupt.
    if (this.#lastApplied === 0) throw new StoreError('STATE_CORRUPT', { record: 'm' });
  }

  async verify(): Promise<void> {
    await this.#markingCorruption(this.#files.verify());
    await this.#markingCorruption(this.#records.readAll(ALL_RECORDS, () => undefined));
  }

  flush(): Promise<void> {
    return this.#markingCorruption(this.#files.flush());
  }

  rewrittenBytes(files: readonly SnapshotFile[]): number {
    const store = this.#files;
    return sumOf(files.map(({ name, sizeBytes }) => (store.isRewritten(name) ? sizeBytes : 0)));
  }

  get #files(): StoreFiles {
    return required(this.#store.files, 'files of the store');
  }

  async reclaim(): Promise<boolean> {
    return (await this.#store.reclaim?.()) ?? true;
  }

  async reset(): Promise<void> {
    this.#time = plainLogTime(0);
    await this.stateScan.discard();
    await this.#store.clear();
    this.#isCorrupt = false;
    await this.#load();
  }

  stateHash(): Promise<string> {
    return Promise.resolve(this.#hash());
  }

  /** Marks the state as corrupt. After a restart it is rebuilt from a peer. */
  markCorrupt(): void {
    this.#isCorrupt = true;
    this.#store.markCorrupt();
  }

  async close(): Promise<void> {
    await this.stateScan.discard();
    await this.#store.close();
  }

  #timeAfter(decoded: DecodedEntry | null): LogTime {
    return advanceLogTime(this.#time, decoded?.nowMs ?? 0, decoded?.reading);
  }

  #enter(entry: CommittedEntry, decoded: DecodedEntry | null, time: LogTime): void {
    const isStepBack = time.nowMs < this.nowMs;
    this.#time = time;
    if (entry.index % ENTRIES_PER_CHAIN === 1) this.#beginChain();
    this.commands.enter?.(entry, decoded?.command, this.nowMs);
    if (isStepBack) this.commands.stepBack?.(this.nowMs);
  }

  #noteDigest(index: number): void {
    this.#digests = [...this.#digests, { index, hash: this.#hash() }].slice(-DIGESTS_MAX);
  }

  #beginChain(): void {
    if (this.#chainVersion === MIXED_VERSIONS) this.#digests = [];
    this.#chainVersion = this.applyVersion;
    this.#records.digest = { high: 0, low: 0 };
  }

  #hash(): string {
    const { high, low } = this.#records.digest;
    const bytes = Buffer.alloc(8);
    bytes.writeInt32BE(high, 0);
    bytes.writeInt32BE(low, 4);
    return bytes.toString('hex');
  }

  /** If `work` fails with STATE_CORRUPT, marks the store to be wiped when it is next opened. */
  #markingCorruption<Result>(work: Promise<Result>): Promise<Result> {
    return work.catch((error: unknown) => {
      throw this.#markIfCorrupt(error);
    });
  }

  #markIfCorrupt(error: unknown): unknown {
    if (hasCode(error, 'STATE_CORRUPT')) this.markCorrupt();
    return error;
  }

  #applyCommand(
    entry: CommittedEntry,
    { command }: DecodedEntry,
    refusal: StoreError | undefined,
  ): Buffer | null {
    if (command.name === RECOVER) {
      // The disaster recovery command is never retried, so it needs no deduplication. It skips the
      // expiry check too, because its sender's clock may lag.
      const args = command.args as RecoverArgs;
      this.commands.recover?.(args, this.nowMs);
      this.#counters.recoveryEpoch = args.recovery.epoch;
      return null;
    }
    const { nowMs, trustedMs, orderMs, blobFenceMs, elapsedMs } = this.#time;
    const context = { index: serialOf(entry), nowMs, trustedMs, orderMs, blobFenceMs, elapsedMs };
    this.#deduplication.evict(elapsedMs);
    this.commands.evict?.(this.#time);
    const recalled = this.#deduplication.find(command.commandId);
    if (recalled !== null) return recalled;
    // AcceptClock never expires: the clock jump that it confirms could make the command look old.
    if (command.name !== 'AcceptClock' && this.#deduplication.isExpired(command, context)) {
      return refusalOf(new StoreError('COMMAND_EXPIRED', { nowMs }));
    }
    this.commands.prepare?.(command);
    const response =
      refusal === undefined
        ? this.#execute(command, context)
        : this.#refuse(command, context, refusal);
    this.#deduplication.add(command.commandId, response, elapsedMs);
    return response;
  }

  #execute(command: Command, context: CommandContext): Buffer {
    const before = this.#records.digest;
    try {
      const result = this.commands.execute(command, context) ?? null;
      return encodeRecord({ ok: true, result } satisfies SessionResponse);
    } catch (error) {
      // Corruption or a bug may hit only this replica, so it must not become a replicated result.
      if (!(error instanceof StoreError) || error.code === 'STATE_CORRUPT') throw error;
      const after = this.#records.digest;
      // A changed state hash means that the failed command wrote. Rethrow to roll that back (A3).
      if (before.high !== after.high || before.low !== after.low) throw error;
      return this.#refuse(command, context, error);
    }
  }

  #refuse(command: Command, context: CommandContext, refusal: StoreError): Buffer {
    // A final refusal frees the command's uploaded blobs. After these two, a retry may reuse them.
    const isFinal = refusal.code !== 'VERSION_CHANGED' && refusal.code !== 'WRONG_GROUP';
    if (isFinal) this.commands.abandon?.(command, context, refusal);
    return refusalOf(refusal);
  }

  #putMeta(index: number): void {
    const { high, low } = this.#records.digest;
    const meta: Meta = [
      STATE_FORMAT_VERSION,
      index,
      this.nowMs,
      high,
      low,
      counterValues(this.#counters),
      this.#chainVersion,
      this.#deduplication.open,
    ];
    if (this.#time.epoch > 0) meta.push(this.#time);
    this.#records.putUnchained(META_KEY, encodeRecord(meta));
  }

  async #load(): Promise<void> {
    this.#records.discard();
    this.#digests = [];
    const content = this.#records.get(META_KEY);
    const [version, index, nowMs, high, low, counters, chainVersion, openPage, time]: Meta =
      content === null
        ? [STATE_FORMAT_VERSION, 0, 0, 0, 0, [], this.applyVersion, NO_PAGE]
        : (decodeRecord(content) as Meta);
    requireFormat('the metadata', version, STATE_FORMAT_VERSION);
    this.#lastApplied = index;
    this.#visibleIndex = index;
    this.#time = time ?? plainLogTime(nowMs);
    this.#records.digest = { high, low };
    this.#chainVersion = chainVersion === this.applyVersion ? chainVersion : MIXED_VERSIONS;
    Object.assign(this.#counters, countersOf(counters));
    this.#deduplication.load(openPage);
    await this.commands.load(index, nowMs);
  }
}

/** Aborts a batch and identifies the entry whose apply threw. */
class EntryThrew extends Error {
  readonly entry: CommittedEntry;

  constructor(entry: CommittedEntry, cause: unknown) {
    super('an entry threw', { cause });
    this.entry = entry;
  }
}

function refusalOf(error: StoreError): Buffer {
  const response: SessionResponse = { ok: false, code: error.code, detail: error.detail };
  return encodeRecord(response);
}

/** True for corruption or resource exhaustion on this replica, as opposed to a bad log entry. */
function isLocalFault(error: unknown): boolean {
  return hasCode(error, 'STATE_CORRUPT') || isResourceExhaustion(error);
}
