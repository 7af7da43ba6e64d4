import { CommandFinder, encodeEntry, encodeEntryOf, HybridClock } from '@azimuth/catalog';
import type {
  ClockReading,
  CommandSet,
  GroupStateMachine,
  IndexCommandSet,
  RootCommandSet,
  TimeSource,
} from '@azimuth/catalog';
import { refusalError, StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { RaftGroup } from '@azimuth/raft';
import { checkCommand, COMMAND_VERSION, decodeRecord, isAcceptedAt } from '@azimuth/records';
import type { Command, SessionResponse } from '@azimuth/records';

export interface GroupEndpointOptions<T extends CommandSet> {
  readonly name: string;
  readonly group: RaftGroup;
  readonly machine: GroupStateMachine<T>;
  readonly clock: TimeSource;
  /** If set, proposed entries carry its reading, so that replicas can detect wall clock jumps. */
  readonly clusterClock?: { read(): ClockReading | undefined; accept(wallMs: number): void };
  readonly random: Random;
  readonly onCommand?: (name: string) => void;
}

export type AnyEndpoint = GroupEndpoint<RootCommandSet> | GroupEndpoint<IndexCommandSet>;

/** The local replica of a Raft group, exposed as commands and linearizable reads. */
export class GroupEndpoint<T extends CommandSet> {
  readonly name: string;
  readonly group: RaftGroup;
  readonly machine: GroupStateMachine<T>;
  readonly #kind: 'root' | 'index';
  readonly #clock: TimeSource;
  readonly #clusterClock: GroupEndpointOptions<T>['clusterClock'];
  readonly #random: Random;
  readonly #hybridClock: HybridClock;
  readonly #finder: CommandFinder;
  readonly #onCommand: GroupEndpointOptions<T>['onCommand'];
  /** Number of commands proposed on this replica. `proposalMs` is the sum of their latencies. */
  proposals = 0;
  proposalMs = 0;

  constructor(options: GroupEndpointOptions<T>) {
    this.name = options.name;
    this.group = options.group;
    this.machine = options.machine;
    this.#kind = options.name === 'root' ? 'root' : 'index';
    this.#clock = options.clock;
    this.#clusterClock = options.clusterClock;
    this.#random = options.random;
    this.#onCommand = options.onCommand;
    this.#hybridClock = new HybridClock(options.clock);
    this.#finder = new CommandFinder(options.name);
  }

  get isLeader(): boolean {
    return this.group.status().role === 'leader';
  }

  get voters(): readonly string[] {
    return this.group.membership().configuration.voters;
  }

  get commands(): T {
    return this.machine.commands;
  }

  /**
   * Returns the timestamp that a Raft entry would get if proposed now. Timestamps in the state
   * machine come from this clock, so compare them with it and not with the wall clock.
   */
  nowMs(reading = this.#clusterClock?.read()): number {
    this.#hybridClock.observe(this.machine.nowMs);
    return this.#hybridClock.now(reading);
  }

  /**
   * Replicates a command and returns the encoded `SessionResponse` from apply.
   *
   * @throws StoreError INVALID_ARGUMENT; NOT_LEADER, OVERLOADED, DISK_FULL: nothing was proposed;
   *   OUTCOME_UNKNOWN
   * @param onApplied receives the log index of the command before the response.
   * @param body the request from which `command` was decoded
   */
  async submit(
    command: Command,
    onApplied?: (index: number) => void,
    body?: Buffer,
  ): Promise<Buffer> {
    if (!this.isLeader) throw this.notLeader();
    checkCommand(this.#kind, command);
    const room = this.group.spaceLevel();
    if (!isAcceptedAt(room, command)) {
      throw new StoreError('DISK_FULL', {
        room,
        reason: 'most metadata volumes have too little free space',
        hint: 'delete objects or enlarge the volumes',
      });
    }
    // `AcceptClock` confirms a clock jump. Accept it now, so its own log entry gets the new time.
    if (command.name === 'AcceptClock')
      this.#clusterClock?.accept((command.args as { wallMs: number }).wallMs);
    const reading = this.#clusterClock?.read();
    const nowMs = this.nowMs(reading);
    this.#onCommand?.(command.name);
    this.proposals += 1;
    const startedMs = this.#clock.monotonicMs();
    const bytes = body === undefined ? null : this.#finder.find(body);
    const entry =
      bytes === null ? encodeEntry(nowMs, command, reading) : encodeEntryOf(nowMs, bytes, reading);
    const encoded = await this.group.propose(entry, onApplied);
    this.proposalMs += this.#clock.monotonicMs() - startedMs;
    return encoded as Buffer;
  }

  /** Proposes an internal command. @throws StoreError as {@link submit}, or on rejection */
  async propose(name: string, args: unknown): Promise<unknown> {
    const encoded = await this.submit({
      version: COMMAND_VERSION,
      name,
      commandId: this.#random.bytes(16).toString('hex'),
      // Use the Raft group's clock. A lagging local clock would make the command look expired.
      issuedMs: this.nowMs(),
      args,
    });
    const response = decodeRecord(encoded) as SessionResponse;
    if (response.ok) return response.result;
    throw refusalError(response);
  }

  /**
   * Resolves when reads of the local state are linearizable.
   *
   * @throws StoreError NOT_LEADER, UNAVAILABLE
   */
  confirm(): Promise<void> {
    return this.group.readIndex();
  }

  /**
   * Call right before reading: the state is invalid while a batch that failed to apply is undone.
   * @throws StoreError UNAVAILABLE during that time
   */
  requireReadable(): void {
    if (!this.machine.isRollingBack) return;
    throw new StoreError('UNAVAILABLE', { reason: 'the replica is rolling back an entry' });
  }

  notLeader(): StoreError {
    const leader = this.group.leader();
    return new StoreError('NOT_LEADER', leader === null ? {} : { leader });
  }
}
