import { assert } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { DEFAULT_RAFT_CONFIG } from '../../../packages/raft/src/core/config';
import type { RaftConfig } from '../../../packages/raft/src/core/config';
import {
  decodeConfiguration,
  isConfigurationEntry,
} from '../../../packages/raft/src/core/configuration-entry';
import { staticConfiguration } from '../../../packages/raft/src/core/membership';
import type { MembershipTarget } from '../../../packages/raft/src/core/membership';
import type { Entry, Message } from '../../../packages/raft/src/core/message';
import { RaftNode } from '../../../packages/raft/src/core/raft-node';
import type { ReadState, Ready } from '../../../packages/raft/src/core/ready';
import { MemoryGroupLog } from '../../../packages/raft/src/log/memory-log';

/** The initial members of the Raft group, and the settings of its nodes. */
export interface ModelSettings {
  readonly founders: MembershipTarget;
  /**
   * With pre-votes, a node asks the others before it campaigns, and refuses votes while it hears
   * from a leader.
   */
  readonly isPreVoting: boolean;
}

/** An event at one node. */
export type NodeInput =
  | {
      readonly kind:
        'timeout' | 'forget-leader' | 'heartbeat' | 'read' | 'crash' | 'sync' | 'lose-disk';
    }
  | { readonly kind: 'propose'; readonly sizeBytes: number }
  | { readonly kind: 'change'; readonly target: MembershipTarget }
  | { readonly kind: 'deliver'; readonly message: Message; readonly then: AfterDelivery };

/**
 * What happens while the changes of a message are written. `durable`: they are durable at once.
 * `writing`: the write takes until `sync`, and other events may happen before. `dead`: the node
 * dies before the write, but messages that need no durable state were already sent.
 */
export type AfterDelivery = 'durable' | 'writing' | 'dead';

/** The results of one input. */
export interface NodeOutput {
  readonly sent: readonly Message[];
  readonly applied: readonly Entry[];
  readonly reads: readonly ReadState[];
  /** The context of a read that has begun. Null for other inputs and for a refused read. */
  readonly readContext: number | null;
}

/** Renames nodes. Used to find states that differ only in the names of the nodes. */
export type Renaming = (id: string) => string;
export const AS_IS: Renaming = (id) => id;

const TIMEOUT_TICKS = 2;
/** Ticks never start a campaign. Only the explorer decides when a node campaigns. */
const CONFIG: RaftConfig = {
  ...DEFAULT_RAFT_CONFIG,
  heartbeatTicks: 1,
  // For figure 8 of the paper, an old entry must arrive without the entries after it.
  appendEntriesMax: 1,
  electionTimeoutTicksMin: 1_000,
  electionTimeoutTicksMax: 2_000,
};
const LONGEST: Random = {
  next: () => 0.999,
  below: (limit) => limit - 1,
  bytes: (count) => Buffer.alloc(count),
};

/** The smallest nonce. It is above all other random numbers that the Raft core draws. */
const NONCE_MIN = 10_000;

/** The real Raft core of one node, with a log in memory. */
export class ModelNode {
  readonly id: string;
  readonly #settings: ModelSettings;
  #log = new MemoryGroupLog();
  /** Number of lost disks. It gives the node a new nonce after each loss. */
  #losses = 0;
  #core: RaftNode;
  /** The write in progress. A crash loses it. */
  #writing: Ready | null = null;

  constructor(id: string, settings: ModelSettings) {
    this.id = id;
    this.#settings = settings;
    this.#core = this.#open();
  }

  get core(): RaftNode {
    return this.#core;
  }

  /** The durable log, from index 1. */
  get entries(): readonly Entry[] {
    return this.#log.entries(1, this.#log.lastIndex() + 1, Number.MAX_SAFE_INTEGER);
  }

  get durableTerm(): number {
    return this.#log.hardState().currentTerm;
  }

  get isWriting(): boolean {
    return this.#writing !== null;
  }

  /** Applies one input. @throws AssertionError when the core detects an impossible state. */
  handle(input: NodeInput): NodeOutput {
    const sent: Message[] = [];
    const readContext = this.#step(input, sent);
    sent.push(...this.#core.takeMessages());
    while (this.#writing === null && this.#core.hasReady) {
      this.#beginWrite(sent);
      if (input.kind !== 'deliver' || input.then !== 'writing') this.#endWrite(sent);
    }
    const applied = this.#core.committedEntries(Number.MAX_SAFE_INTEGER);
    for (const { index, term } of applied) {
      assert(this.#log.term(index) === term, 'an entry is applied that is not durable here');
      this.#core.applied(index);
    }
    return { sent, applied, reads: this.#core.takeReadStates(), readContext };
  }

  /** Describes everything that influences the future behaviour of the node. */
  fingerprint(rename: Renaming): string {
    const { state } = this.#core;
    const { log } = state;
    const durable = this.#log.hardState();
    const optional = (id: string | null): string => (id === null ? '-' : rename(id));
    let text = `${rename(this.id)} ${state.role} ${state.currentTerm} ${optional(state.votedFor)}`;
    text += ` ${optional(state.leaderId)} ${log.commitIndex} ${state.termStartIndex}`;
    text += ` ${durable.currentTerm} ${optional(durable.votedFor)}`;
    text += ` ${String(state.settledConfigurationIndex)} ${state.lastReadContext}`;
    text += ` ${state.repairIndex} ${durable.repairIndex} ${String(durable.isRejoining)}`;
    if (state.repairIndex > 0) {
      text += ` ${state.rejoinNonce} ${state.repairTerm} ${state.agreedIndex}`;
    }
    text += '|';
    text += textsOf(this.entries, rename);
    if (state.role === 'candidate' || state.role === 'preCandidate') {
      const votes = [...state.votes].map(([id, isGranted]) => rename(id) + String(isGranted));
      text += `|${votes.sort().join()}`;
    }
    text += '|';
    const progress = [...state.progress].map(([id, of]) => {
      const isActive = `${String(of.isRecentlyActive)} ${String(of.wasRecentlyActive)}`;
      const sentTo = `${String(of.isPaused)} ${of.inflightCount} ${isActive}`;
      const readmission = `${of.rejoinNonce} ${of.readmitIndex}`;
      return `${rename(id)} ${of.state} ${of.matchIndex} ${of.nextIndex} ${sentTo} ${readmission}`;
    });
    text += progress.sort().join();
    for (const { context, index, confirmedBy } of state.pendingReads) {
      text += `|${context} ${index} ${[...confirmedBy].map(rename).sort().join()}`;
    }
    text += `|${state.readQuorum.map(rename).sort().join()}`;
    if (this.#settings.isPreVoting) {
      text += `|${Math.min(state.electionElapsedTicks, TIMEOUT_TICKS)}`;
    }
    return this.#writing === null ? text : text + this.#unwritten(this.#writing, rename);
  }

  /** Describes the data that is not durable yet, and the messages that wait for it. */
  #unwritten(writing: Ready, rename: Renaming): string {
    const { log, ready } = this.#core.state;
    const tail = log.slice(log.stableIndex + 1, log.lastIndex + 1, 1e9, 1e9);
    let text = `|${log.stableIndex} ${textsOf(tail, rename)}|`;
    text += namesOf(ready.messagesAfterSync, rename);
    const { hardState, entries, messagesAfterSync } = writing;
    text += `|${JSON.stringify(hardState)} ${textsOf(entries, rename)}|`;
    return text + namesOf(messagesAfterSync, rename);
  }

  #step(input: NodeInput, sent: Message[]): number | null {
    const core = this.#core;
    switch (input.kind) {
      case 'timeout':
        this.#timeOut();
        break;
      case 'forget-leader':
        if (core.role !== 'leader') this.#forgetLeader();
        break;
      case 'heartbeat':
        core.tick();
        break;
      case 'crash':
        this.#restart();
        break;
      case 'lose-disk':
        this.#loseDisk();
        break;
      case 'sync':
        this.#endWrite(sent);
        break;
      case 'propose':
        core.propose(Buffer.alloc(input.sizeBytes));
        break;
      case 'change':
        core.changeMembership(input.target);
        break;
      case 'read': {
        const context = core.readIndex();
        return typeof context === 'number' ? context : null;
      }
      case 'deliver':
        core.step(input.message);
        if (input.then !== 'dead') break;
        sent.push(...core.takeMessages());
        this.#restart();
    }
    return null;
  }

  /** Starts a campaign. Without pre-votes, uses TimeoutNow, so that the node campaigns at once. */
  #timeOut(): void {
    const core = this.#core;
    if (this.#settings.isPreVoting) {
      this.#forgetLeader();
      core.campaign();
    } else {
      core.step({ type: 'TimeoutNow', from: this.id, to: this.id, term: core.term });
    }
  }

  #forgetLeader(): void {
    for (let n = 0; n < TIMEOUT_TICKS; n += 1) this.#core.tick();
  }

  #beginWrite(sent: Message[]): void {
    assert(this.#writing === null);
    this.#writing = this.#core.ready();
    sent.push(...this.#writing.messages);
  }

  #endWrite(sent: Message[]): void {
    assert(this.#writing !== null);
    const { hardState, snapshot, entries, messagesAfterSync } = this.#writing;
    this.#writing = null;
    this.#log.apply({ group: 'g', hardState, snapshot, entries });
    this.#core.advance();
    sent.push(...messagesAfterSync);
  }

  /** The process dies, loses everything that is not durable, and starts again. */
  #restart(): void {
    this.#writing = null;
    this.#core = this.#open();
  }

  /** The node restarts with an empty disk and the same name. */
  #loseDisk(): void {
    this.#losses += 1;
    this.#log = new MemoryGroupLog();
    const hardState = { currentTerm: 0, votedFor: null, repairIndex: 1, isRejoining: true };
    this.#log.apply({ group: 'g', hardState, snapshot: null, entries: [] });
    this.#restart();
  }

  #open(): RaftNode {
    const { founders, isPreVoting } = this.#settings;
    const timeout = { electionTimeoutTicksMin: TIMEOUT_TICKS };
    return new RaftNode({
      id: this.id,
      log: this.#log,
      lastApplied: 0,
      random: { ...LONGEST, below: (limit) => Math.min(limit - 1, NONCE_MIN + this.#losses) },
      config: isPreVoting ? { ...CONFIG, ...timeout } : CONFIG,
      configuration: staticConfiguration(founders.voters, founders.learners),
      hardState: this.#log.hardState(),
    });
  }
}

/** Describes an entry: a command by its length, a configuration by its content. */
export function textOf({ term, data }: Entry, rename: Renaming): string {
  if (!isConfigurationEntry(data)) return `${term}:${String(data.length)} `;
  const { voters, outgoing, learners } = decodeConfiguration(data);
  const sets = [voters, outgoing ?? [], learners].map((ids) => [...ids].map(rename).sort().join());
  return `${term}:${sets.join('/')} `;
}

export function textsOf(entries: readonly Entry[], rename: Renaming): string {
  return entries.map((entry) => textOf(entry, rename)).join('');
}

/** Describes messages as a set, because a repeated message has no further effect. */
function namesOf(messages: readonly Message[], rename: Renaming): string {
  return [...new Set(messages.map((message) => nameOf(message, rename)))].sort().join();
}

/** Describes a message. Equal messages have equal names. */
export function nameOf(message: Message, rename: Renaming): string {
  const { from, to, ...rest } = message;
  let name = `${rename(from)}>${rename(to)} `;
  for (const value of Object.values(rest)) {
    name += Array.isArray(value) ? textsOf(value as Entry[], rename) : String(value);
    name += ' ';
  }
  return name;
}
