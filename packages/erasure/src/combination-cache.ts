import { encodingMatrix } from './encoding-matrix';
import type { ErasureProfile } from './encoding-matrix';
import { NIBBLE_TABLE_BYTES, writeNibbleTables } from './galois-field';
import { invertMatrix, multiplyRow } from './matrix';
import type { Matrix } from './matrix';

/** The multiplication tables with which target shards are computed from k source shards. */
export interface Combination {
  /** A 32-byte GF(256) multiplication table per (output, input) shard pair, grouped by output. */
  readonly tables: Uint8Array;
}

/** Maximum number of cached decoding tables. Each takes up to 8 KiB. */
const COMBINATIONS_MAX = 256;

/** Computes and caches the coefficients that derive target shards from k source shards. */
export class CombinationCache {
  readonly #matrices = new Map<string, Matrix>();
  readonly #combinations = new Map<string, Combination>();

  /** GF(256) tables to compute `targets` from exactly k `sources`. Both lists strictly ascend. */
  get(
    profile: ErasureProfile,
    sources: readonly number[],
    targets: readonly number[],
  ): Combination {
    const key = `${profile.k}+${profile.m}:${bits(sources)}:${bits(targets)}`;
    return this.#cached(key, () => makeCombination(this.#matrix(profile), sources, targets));
  }

  /** Returns the lookup tables that compute the sum of `coefficients[i]` times input block i. */
  ofCoefficients(coefficients: Uint8Array): Combination {
    return this.#cached(coefficients.join(), () => ({
      tables: tablesOf([coefficients]),
    }));
  }

  #cached(key: string, make: () => Combination): Combination {
    let combination = this.#combinations.get(key);
    if (combination === undefined) {
      combination = make();
      const oldest = this.#combinations.keys().next();
      if (this.#combinations.size >= COMBINATIONS_MAX && oldest.done !== true) {
        this.#combinations.delete(oldest.value);
      }
    } else {
      this.#combinations.delete(key);
    }
    // A Map iterates in insertion order, so reinserting makes the entry the most recently used.
    this.#combinations.set(key, combination);
    return combination;
  }

  #matrix(profile: ErasureProfile): Matrix {
    const key = `${profile.k}+${profile.m}`;
    let matrix = this.#matrices.get(key);
    if (matrix === undefined) {
      matrix = encodingMatrix(profile);
      this.#matrices.set(key, matrix);
    }
    return matrix;
  }
}

/** Returns the coefficient of each of the k `sources` in the sum that yields shard `target`. */
export function coefficientsOf(
  profile: ErasureProfile,
  sources: readonly number[],
  target: number,
): Uint8Array {
  const matrix = encodingMatrix(profile);
  const rows = [...sources, target].map((index) => matrix[index]);
  if (sources.length !== profile.k || rows.includes(undefined)) {
    throw new RangeError(`${sources.length} sources of ${profile.k}+${profile.m}`);
  }
  const decode = invertMatrix(rows.slice(0, profile.k) as Matrix);
  return multiplyRow(rows[profile.k] as Uint8Array, decode);
}

/** Computes T · S⁻¹, where S and T are the encoding matrix rows of the sources and targets. */
function makeCombination(
  matrix: Matrix,
  sources: readonly number[],
  targets: readonly number[],
): Combination {
  const decode = invertMatrix(sources.map((source) => matrix[source] as Uint8Array));
  const rows = targets.map((target) => multiplyRow(matrix[target] as Uint8Array, decode));
  return { tables: tablesOf(rows) };
}

function tablesOf(rows: Matrix): Uint8Array {
  const coefficients = rows.flatMap((row) => [...row]);
  const tables = new Uint8Array(coefficients.length * NIBBLE_TABLE_BYTES);
  coefficients.forEach((coefficient, index) => {
    writeNibbleTables(tables, index * NIBBLE_TABLE_BYTES, coefficient);
  });
  return tables;
}

function bits(indexes: readonly number[]): number {
  return indexes.reduce((mask, index) => mask + 2 ** index, 0);
}
