import type { IndexChange, ShardIndex } from '../index/shard-index';
import type { ShardId } from '../segment/shard-id';
import { shardName } from '../segment/shard-id';

/** A shard that should be intact on this disk but is corrupt or missing. The curator repairs it. */
export interface Finding {
  readonly id: ShardId;
  readonly pgId: number;
  readonly problem: string;
}

/** Most corrupt-shard findings stored per disk. A disk with more is replaced, not repaired. */
export const FINDINGS_MAX = 10_000;

/**
 * The shards known to be corrupt on a disk. Each stays listed until it is rewritten or deleted. The
 * list is saved in the index, or after a restart only a full scrub would find them again.
 */
export class Findings {
  readonly #index: ShardIndex;
  readonly #byName = new Map<string, Finding>();

  constructor(index: ShardIndex) {
    this.#index = index;
  }

  get count(): number {
    return this.#byName.size;
  }

  async load(): Promise<void> {
    for await (const { id, value } of this.#index.findings()) {
      if (this.#byName.size >= FINDINGS_MAX) return;
      const { pgId, problem } = decodeFinding(value);
      this.#byName.set(shardName(id), { id, pgId, problem });
    }
  }

  has(id: ShardId): boolean {
    return this.#byName.has(shardName(id));
  }

  get(id: ShardId): Finding | undefined {
    return this.#byName.get(shardName(id));
  }

  /** Returns up to `limit` of the shards found corrupt, oldest first. */
  list(limit: number): Finding[] {
    return [...this.#byName.values()].slice(0, limit);
  }

  /** Records a corrupt shard. Returns false if it is already known or the list is full. */
  async add(finding: Finding): Promise<boolean> {
    const name = shardName(finding.id);
    if (this.#byName.has(name) || this.#byName.size >= FINDINGS_MAX) return false;
    this.#byName.set(name, finding);
    await this.#index.apply([
      { kind: 'putFinding', id: finding.id, value: encodeFinding(finding) },
    ]);
    return true;
  }

  /** Unmarks a shard as corrupt. Returns the index changes that persist this. */
  clear(id: ShardId): IndexChange[] {
    return this.#byName.delete(shardName(id)) ? [{ kind: 'deleteFinding', id }] : [];
  }
}

function encodeFinding(finding: Finding): Buffer {
  return Buffer.from(JSON.stringify({ pgId: finding.pgId, problem: finding.problem }));
}

/** Decodes a stored corruption report. An unreadable one yields the problem `unknown`. */
function decodeFinding(value: Buffer): { readonly pgId: number; readonly problem: string } {
  try {
    return JSON.parse(value.toString('utf8')) as { pgId: number; problem: string };
  } catch {
    return { pgId: 0, problem: 'unknown' };
  }
}
