/** One pattern character: a code point, or the wildcard `ONE`. */
export type PatternCharacter = number;
/** `?`, which matches any one character. */
export const ONE = -1;

/** The characters between two stars of a pattern. A pattern without a star is one run. */
export type PatternRun = readonly PatternCharacter[];

const WORD_BITS = 32;

/**
 * A text indexed for bit-parallel wildcard matching. Each character has a bitmap of its positions,
 * so one step compares a pattern character with 32 positions. A pattern of `m` characters and a
 * text of `n` take at most `m × (n / 32 + 2)` steps.
 */
export class SearchedText {
  readonly text: string;
  readonly #length: number;
  readonly #positions = new Map<number, Uint32Array>();
  #steps = 0;

  constructor(text: string) {
    this.text = text;
    const points = codePoints(text);
    this.#length = points.length;
    for (const [position, point] of points.entries()) {
      let words = this.#positions.get(point);
      if (words === undefined) {
        words = new Uint32Array(Math.ceil(points.length / WORD_BITS) + 1);
        this.#positions.set(point, words);
      }
      const word = Math.floor(position / WORD_BITS);
      words[word] = (words[word] ?? 0) | (1 << (position % WORD_BITS));
    }
  }

  /** The cost of all matches so far, in bitmask operations. Each tests 32 text positions. */
  get steps(): number {
    return this.#steps;
  }

  /** True if the whole text matches a pattern, given as the pieces between its `*` wildcards. */
  matches(runs: readonly PatternRun[]): boolean {
    const [first = [], ...others] = runs;
    const last = others.pop();
    if (last === undefined) return first.length === this.#length && this.#has(first, 0);
    const end = this.#length - last.length;
    if (first.length > end || !this.#has(first, 0) || !this.#has(last, end)) return false;
    let at = first.length;
    // Match each piece between wildcards as early as possible, to leave the most text for the rest.
    for (const run of others) {
      const found = this.#find(run, at, end - run.length);
      if (found < 0) return false;
      at = found + run.length;
    }
    return true;
  }

  #has(run: PatternRun, position: number): boolean {
    return this.#find(run, position, position) === position;
  }

  /** Returns the first text position in `from..to` where the pattern piece `run` matches, or -1. */
  #find(run: PatternRun, from: number, to: number): number {
    for (let at = from; at <= to; at += WORD_BITS) {
      let begins = -1;
      for (let index = 0; index < run.length && begins !== 0; index += 1) {
        begins &= this.#positionsOf(run[index] ?? ONE, at + index);
      }
      if (begins === 0) continue;
      const found = at + lowestBit(begins);
      return found <= to ? found : -1;
    }
    return -1;
  }

  /** Returns a bitmap of where the character occurs in the 32 positions starting at `at`. */
  #positionsOf(character: PatternCharacter, at: number): number {
    this.#steps += 1;
    if (character === ONE) return -1;
    const words = this.#positions.get(character);
    if (words === undefined) return 0;
    const word = Math.floor(at / WORD_BITS);
    const shift = at % WORD_BITS;
    const low = (words[word] ?? 0) >>> shift;
    return shift === 0 ? low : low | ((words[word + 1] ?? 0) << (WORD_BITS - shift));
  }
}

function lowestBit(word: number): number {
  return WORD_BITS - 1 - Math.clz32(word & -word);
}

export function codePoints(text: string): readonly number[] {
  return Array.from(text, (character) => character.codePointAt(0) ?? 0);
}
