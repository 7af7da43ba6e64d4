import type { GroupStateMachine, IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { decodeRecord } from '@azimuth/records';

import type {
  CommittedEntry,
  ResultListener,
  StateMachine,
} from '../../../packages/raft/src/driver/state-machine';
import type { KeptFile, StateFile } from '../../../packages/raft/src/snapshot/state-files';
import type { SafetyChecker } from './safety-checker';

export type SimCommandSet = IndexCommandSet | RootCommandSet;
type SimMachine = GroupStateMachine<SimCommandSet>;

/** The real state machine of one replica. Reports each step to the checker. */
export class CheckedMachine implements StateMachine {
  readonly machine: SimMachine;
  readonly #group: string;
  readonly #checker: SafetyChecker;
  #visibleIndex: number;

  constructor(group: string, machine: SimMachine, checker: SafetyChecker) {
    this.machine = machine;
    this.#group = group;
    this.#checker = checker;
    this.#visibleIndex = machine.lastApplied();
  }

  /**
   * The last entry whose effect a query can see. During a write, this is the last entry of the
   * batch.
   */
  get visibleIndex(): number {
    return this.#visibleIndex;
  }

  get children(): StateMachine['children'] {
    return this.machine.children;
  }

  lastApplied(): number {
    return this.machine.lastApplied();
  }

  async apply(
    entries: readonly CommittedEntry[],
    onResult?: ResultListener,
  ): Promise<readonly unknown[]> {
    for (const { index, term, data } of entries) {
      this.#checker.onApply(this.#group, index, term, data);
    }
    const applied = this.machine.apply(entries, (entry, response) => {
      this.#checkResponse(entry, response);
      onResult?.(entry, response);
    });
    this.#visibleIndex = entries.at(-1)?.index ?? this.#visibleIndex;
    const responses = await applied;
    responses.forEach((response, position) => this.#checkResponse(entries[position]!, response));
    await this.#checkState();
    return responses;
  }

  listFiles(): Promise<readonly StateFile[]> {
    return this.machine.listFiles();
  }

  verify(): Promise<void> {
    return this.machine.verify();
  }

  async restore(files: readonly KeptFile[]): Promise<void> {
    await this.machine.restore(files);
    this.#visibleIndex = this.machine.lastApplied();
    await this.#checkState();
  }

  async reset(): Promise<void> {
    await this.machine.reset();
    this.#visibleIndex = 0;
  }

  stateHash(): Promise<string> {
    return this.machine.stateHash();
  }

  #checkResponse({ index }: CommittedEntry, response: unknown): void {
    if (response !== null)
      this.#checker.onResponse(this.#group, index, decodeRecord(response as Buffer));
  }

  async #checkState(): Promise<void> {
    this.#checker.onState(this.#group, this.machine.lastApplied(), await this.machine.stateHash());
  }
}
