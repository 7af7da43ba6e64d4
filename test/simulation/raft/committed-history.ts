import { decodeRecord } from '@azimuth/records';
import type { Command, SessionResponse } from '@azimuth/records';

import { IndexGroupModel, RootGroupModel } from './group-model';
import type { SimQuery } from './sim-query';

interface Executed {
  readonly index: number;
  readonly response: SessionResponse;
}

/**
 * Runs the committed commands of one group on the reference model. A command that a client sent
 * twice is executed only once (pitfall 26).
 */
export class CommittedHistory {
  readonly model: IndexGroupModel | RootGroupModel;
  readonly #executed = new Map<string, Executed>();
  readonly #responses = new Map<number, SessionResponse>();
  #nowMs = 0;

  constructor(group: string) {
    this.model = group === 'root' ? new RootGroupModel() : new IndexGroupModel();
  }

  /** Records the committed entry at `index`. Call this in the order of the indexes. */
  commit(index: number, data: Uint8Array): void {
    const [entryMs, command] = decodeRecord(data) as [number, Command];
    this.#nowMs = Math.max(this.#nowMs, entryMs);
    let executed = this.#executed.get(command.commandId);
    if (executed === undefined) {
      executed = { index, response: this.#execute(index, command) };
      this.#executed.set(command.commandId, executed);
    }
    this.#responses.set(index, executed.response);
  }

  /** The index at which the command took effect. Null when it had no effect. */
  indexOf(commandId: string): number | null {
    return this.#executed.get(commandId)?.index ?? null;
  }

  responseTo(commandId: string): SessionResponse | null {
    return this.#executed.get(commandId)?.response ?? null;
  }

  responseAt(index: number): SessionResponse | null {
    return this.#responses.get(index) ?? null;
  }

  /** The expected response when all entries up to `index` are applied. */
  expect(query: SimQuery, index: number): unknown {
    return this.model.expect(query, index);
  }

  #execute(index: number, command: Command): SessionResponse {
    const result = this.model.execute(command, index, this.#nowMs);
    const code = (result as { readonly code?: string } | null)?.code;
    // The model does not include the details of a refusal.
    return code === undefined ? { ok: true, result } : { ok: false, code, detail: {} };
  }
}
