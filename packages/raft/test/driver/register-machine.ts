import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';

import type { LogIndex } from '../../src/core/message';
import type { CommittedEntry, StateMachine } from '../../src/driver/state-machine';
import type { KeptFile, StateFile } from '../../src/snapshot/state-files';
import { RamDisk } from '../log/ram-disk';

/** What a command does: register `key` takes `value`; `id` is unique. */
export interface RegisterCommand {
  readonly id: string;
  readonly key: string;
  readonly value: string;
}

export interface Register {
  readonly value: string;
  /** Log index of the write: its position in the order of all writes. */
  readonly version: LogIndex;
}

interface Document {
  readonly lastApplied: LogIndex;
  readonly registers: readonly (readonly [string, Register])[];
}

export function encodeCommand(command: RegisterCommand): Buffer {
  return Buffer.from(JSON.stringify(command));
}

export function decodeCommand(data: Uint8Array): RegisterCommand {
  return JSON.parse(Buffer.from(data).toString('utf8')) as RegisterCommand;
}

/** The simplest state machine whose responses can be checked: named registers. */
export class RegisterMachine implements StateMachine {
  readonly registers = new Map<string, Register>();
  readonly #onApply: (entry: CommittedEntry) => void;
  readonly #disk = new RamDisk();
  #life = 0;
  #lastApplied: LogIndex = 0;

  constructor(onApply: (entry: CommittedEntry) => void = () => undefined) {
    this.#onApply = onApply;
  }

  /** As if the state had been kept from an earlier process. */
  restoreApplied(index: LogIndex): void {
    this.#lastApplied = index;
  }

  lastApplied(): LogIndex {
    return this.#lastApplied;
  }

  apply(entries: readonly CommittedEntry[]): Promise<readonly unknown[]> {
    const results = entries.map((entry) => {
      if (entry.index !== this.#lastApplied + 1) {
        throw new Error(`entry ${String(entry.index)} after ${String(this.#lastApplied)}`);
      }
      this.#onApply(entry);
      this.#lastApplied = entry.index;
      if (entry.data.length === 0) return null;
      const { key, value } = decodeCommand(entry.data);
      this.registers.set(key, { value, version: entry.index });
      return entry.index;
    });
    return Promise.resolve(results);
  }

  /** Each register has a file, which is replaced when the register has changed. */
  listFiles(): Promise<readonly StateFile[]> {
    const { lastApplied, registers } = this.#document();
    const parts = [
      [lastApplied, null] as const,
      ...registers.map((each) => [each[1].version, each] as const),
    ];
    return Promise.resolve(
      parts.map(([version, register]) => {
        const name = `${this.#life}-${register === null ? 'index' : 'register'}-${version}`;
        const bytes = Buffer.from(JSON.stringify(register ?? version).padEnd(100));
        if (this.#disk.contents(name).length === 0) this.#disk.put(name, bytes);
        return { name, sizeBytes: bytes.length, address: this.#disk.addressOf(name) };
      }),
    );
  }

  /** The registers are in memory and intact, so the files are written anew. */
  flush(): Promise<void> {
    this.#life += 1;
    return Promise.resolve();
  }

  async restore(files: readonly KeptFile[]): Promise<void> {
    const parts: unknown[] = [];
    for (const file of files) parts.push(JSON.parse((await buffer(file.read())).toString()));
    const [lastApplied, ...registers] = parts;
    const document = { lastApplied, registers } as Document;
    this.registers.clear();
    for (const [key, register] of document.registers) this.registers.set(key, register);
    this.#lastApplied = document.lastApplied;
  }

  reset(): Promise<void> {
    this.registers.clear();
    this.#lastApplied = 0;
    return Promise.resolve();
  }

  stateHash(): Promise<string> {
    const text = JSON.stringify(this.#document());
    return Promise.resolve(createHash('sha256').update(text).digest('hex'));
  }

  #document(): Document {
    const registers = [...this.registers].sort(([a], [b]) => (a < b ? -1 : 1));
    return { lastApplied: this.#lastApplied, registers };
  }
}
