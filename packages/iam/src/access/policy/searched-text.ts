/** A code point, or `ONE`. */
export type PatternCharacter = number;
/** `?`, which matches any one character. */
export const ONE = -1;

/** The characters between two stars of a pattern. A pattern without a star is one run. */
export type PatternRun = readonly PatternCharacter[];

const WORD_BITS = 32;

/**
 * A text in which patterns are searched. It stores the places of every character as bits, so one
 * step compares one character of a pattern with 32 places of the text. A pattern of `m` characters
 * and a text of `n` characters take at most `m × (n / 32 + 2)` steps.
 */
export class SearchedText {
  readonly text: string;
  readonly #length: number;
  readonly #places = new Map<number, Uint32Array>();
  #steps = 0;

  constructor(text: string) {
    this.text = text;
    const points = codePoints(text);
    this.#length = points.length;
    for (const [place, point] of points.entries()) {
      let words = this.#places.get(point);
      if (words === undefined) {
        words = new Uint32Array(Math.ceil(points.length / WORD_BITS) + 1);
        this.#places.set(point, words);
      }
      const word = Math.floor(place / WORD_BITS);
      words[word] = (words[word] ?? 0) | (1 << (place % WORD_BITS));
    }
  }

  /** The number of steps of all matches so far. */
  get steps(): number {
    return this.#steps;
  }

  /** True when the whole text consists of these runs, with any text between them. */
  matches(runs: readonly PatternRun[]): boolean {
    const [first = [], ...others] = runs;
    const last = others.pop();
    if (last === undefined) return first.length === this.#length && this.#has(first, 0);
    const end = this.#length - last.length;
    if (first.length > end || !this.#has(first, 0) || !this.#has(last, end)) return false;
    let at = first.length;
    // Take the first place, because it leaves the most text for the runs that follow.
    for (const run of others) {
      const found = this.#find(run, at, end - run.length);
      if (found < 0) return false;
      at = found + run.length;
    }
    return true;
  }

  #has(run: PatternRun, place: number): boolean {
    return this.#find(run, place, place) === place;
  }

  /** Returns the first place from `from` to `to` where the run begins, or -1 when there is none. */
  #find(run: PatternRun, from: number, to: number): number {
    for (let at = from; at <= to; at += WORD_BITS) {
      let begins = -1;
      for (let index = 0; index < run.length && begins !== 0; index += 1) {
        begins &= this.#placesOf(run[index] ?? ONE, at + index);
      }
      if (begins === 0) continue;
      const found = at + lowestBit(begins);
      return found <= to ? found : -1;
    }
    return -1;
  }

  /** Returns a bit for each of the 32 places from `at` on. It is set where the character stands. */
  #placesOf(character: PatternCharacter, at: number): number {
    this.#steps += 1;
    if (character === ONE) return -1;
    const words = this.#places.get(character);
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
