import { assert } from '@azimuth/common';

import type { Entry, Message } from '../../../packages/raft/src/core/message';
import type { Role } from '../../../packages/raft/src/core/raft-state';
import type { ReadState } from '../../../packages/raft/src/core/ready';
import { AS_IS, ModelNode, nameOf, textsOf } from './model-node';
import type { AfterDelivery, ModelSettings, NodeInput, Renaming } from './model-node';
import { fingerprintOf } from './symmetry';

/**
 * One possible state of a node. Each state exists only once. It is immutable except for its cached
 * data.
 */
export interface NodeState {
  readonly id: string;
  readonly role: Role;
  readonly term: number;
  readonly durableTerm: number;
  readonly isWriting: boolean;
  /** The durable log and its description. */
  readonly log: readonly Entry[];
  readonly logName: string;
  readonly hash: Int32Array;
  /** The previous state and the input that led here. Null for the initial state. */
  readonly origin: { readonly from: NodeState; readonly input: NodeInput } | null;
  /** An unused node in this state. The next caller that needs one may take it. */
  spare: ModelNode | null;
  readonly steps: Map<number, NodeStep>;
}

/** An interned Raft message: equal messages share one object. */
export interface SentMessage {
  readonly message: Message;
  readonly hash: Int32Array;
  readonly deliveries: Readonly<Record<AfterDelivery, NumberedInput>>;
}

export interface NumberedInput {
  readonly input: NodeInput;
  readonly number: number;
}

/** The result of one input to a node in one state. */
export interface NodeStep {
  readonly to: NodeState;
  readonly sent: readonly SentMessage[];
  readonly applied: readonly Entry[];
  readonly reads: readonly ReadState[];
  readonly readContext: number | null;
  /** The assertion error of the core, if any. */
  readonly failure: Error | null;
}

/**
 * All node states that were seen, and the result of each input to them. A node cannot be copied, so
 * we create a node in a given state by replaying its inputs. Each step is computed once and then
 * cached, because it does not depend on the other nodes.
 */
export class NodeStates {
  readonly #settings: ModelSettings;
  readonly #renamings: readonly Renaming[];
  readonly #states = new Map<string, NodeState>();
  readonly #messages = new Map<string, SentMessage>();
  #inputs = 0;
  replayed = 0;

  constructor(settings: ModelSettings, renamings: readonly Renaming[]) {
    this.#settings = settings;
    this.#renamings = renamings;
  }

  get count(): number {
    return this.#states.size;
  }

  start(id: string): NodeState {
    return this.#stateOf(new ModelNode(id, this.#settings), null);
  }

  numbered(input: NodeInput): NumberedInput {
    this.#inputs += 1;
    return { input, number: this.#inputs };
  }

  step(from: NodeState, { input, number }: NumberedInput): NodeStep {
    let step = from.steps.get(number);
    if (step === undefined) {
      step = this.#take(from, input);
      from.steps.set(number, step);
    }
    return step;
  }

  #take(from: NodeState, input: NodeInput): NodeStep {
    const node = this.#nodeIn(from);
    try {
      const { sent, applied, reads, readContext } = node.handle(input);
      const to = this.#stateOf(node, { from, input });
      const messages = sent.map((message) => this.#messageOf(message));
      return { to, sent: messages, applied, reads, readContext, failure: null };
    } catch (error) {
      const failure = error instanceof Error ? error : new Error(String(error));
      return { to: from, sent: [], applied: [], reads: [], readContext: null, failure };
    }
  }

  #nodeIn(state: NodeState): ModelNode {
    const { spare } = state;
    state.spare = null;
    if (spare !== null) return spare;
    const inputs: NodeInput[] = [];
    let at: NodeState = state;
    for (; at.origin !== null && at.spare === null; at = at.origin.from)
      inputs.push(at.origin.input);
    const node = at.spare ?? new ModelNode(state.id, this.#settings);
    at.spare = null;
    for (const input of inputs.reverse()) node.handle(input);
    this.replayed += inputs.length;
    return node;
  }

  #stateOf(node: ModelNode, origin: NodeState['origin']): NodeState {
    const name = node.fingerprint(AS_IS);
    const known = this.#states.get(name);
    if (known !== undefined) {
      known.spare ??= node;
      return known;
    }
    const log = node.entries;
    const state: NodeState = {
      id: node.id,
      role: node.core.role,
      term: node.core.term,
      durableTerm: node.durableTerm,
      isWriting: node.isWriting,
      log,
      logName: textsOf(log, AS_IS),
      origin,
      spare: node,
      steps: new Map(),
      hash: fingerprintOf(this.#renamings, (rename) => node.fingerprint(rename)),
    };
    this.#states.set(name, state);
    return state;
  }

  #messageOf(message: Message): SentMessage {
    const name = nameOf(message, AS_IS);
    let known = this.#messages.get(name);
    if (known === undefined) {
      assert(message.type !== 'InstallSnapshot', 'nothing is compacted here');
      known = {
        message,
        hash: fingerprintOf(this.#renamings, (rename) => nameOf(message, rename)),
        deliveries: {
          durable: this.numbered({ kind: 'deliver', message, then: 'durable' }),
          writing: this.numbered({ kind: 'deliver', message, then: 'writing' }),
          dead: this.numbered({ kind: 'deliver', message, then: 'dead' }),
        },
      };
      this.#messages.set(name, known);
    }
    return known;
  }
}
