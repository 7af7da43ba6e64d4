/**
 * The block function of MD5 (RFC 1321, 3.4) for 1, 4 or 8 streams at once. Each step of one stream
 * depends on the step before it, so one stream leaves most of a core unused.
 *
 * A word `T` is `u32` for one stream, or `v128` for four. Two sets of words are interleaved.
 */

/** Address of the sine table T of RFC 1321, which the caller fills. */
const SINES: usize = 0;
/** The registers A, B, C and D. Each has one u32 for each of 8 lanes. */
const STATES: usize = 256;
/** The address of the input of each lane. */
const SOURCES: usize = 384;
/** The 16 words of the current block, for each set. */
const WORDS: usize = 512;
const SET_BYTES: usize = 512;

export function md5x1(lengthBytes: usize): void {
  inline.always(advance<u32>(lengthBytes, false));
}

export function md5x4(lengthBytes: usize): void {
  inline.always(advance<v128>(lengthBytes, false));
}

export function md5x8(lengthBytes: usize): void {
  inline.always(advance<v128>(lengthBytes, true));
}

/** Hashes `lengthBytes` per lane. a to d are the first lane set; e to h need `isPair`. */
function advance<T>(lengthBytes: usize, isPair: bool): void {
  const size = sizeof<T>();
  const second = STATES + size;
  for (let offset: usize = 0; offset < lengthBytes; offset += 64) {
    take<T>(SOURCES, offset, WORDS);
    if (isPair) take<T>(SOURCES + size, offset, WORDS + SET_BYTES);
    let a = load<T>(STATES), b = load<T>(STATES, 32);
    let c = load<T>(STATES, 64), d = load<T>(STATES, 96);
    let e = load<T>(second), f = load<T>(second, 32);
    let g = load<T>(second, 64), h = load<T>(second, 96);
    // Short loops keep the two sets interleaved. In straight code, V8 11 separates them again.
    for (let k = SINES + 0, w = WORDS; k < SINES + 64; k += 16, w += 4 * size) {
      a = step<T>(1, a, b, c, d, load<T>(w, 0 * size), k + 0, 7);
      e = step<T>(1, e, f, g, h, load<T>(w, 0 * size + SET_BYTES), k + 0, 7);
      d = step<T>(1, d, a, b, c, load<T>(w, 1 * size), k + 4, 12);
      h = step<T>(1, h, e, f, g, load<T>(w, 1 * size + SET_BYTES), k + 4, 12);
      c = step<T>(1, c, d, a, b, load<T>(w, 2 * size), k + 8, 17);
      g = step<T>(1, g, h, e, f, load<T>(w, 2 * size + SET_BYTES), k + 8, 17);
      b = step<T>(1, b, c, d, a, load<T>(w, 3 * size), k + 12, 22);
      f = step<T>(1, f, g, h, e, load<T>(w, 3 * size + SET_BYTES), k + 12, 22);
    }
    for (let k = SINES + 64, w = WORDS; k < SINES + 128; k += 16, w += 4 * size) {
      a = step<T>(2, a, b, c, d, load<T>(w, 1 * size), k + 0, 5);
      e = step<T>(2, e, f, g, h, load<T>(w, 1 * size + SET_BYTES), k + 0, 5);
      d = step<T>(2, d, a, b, c, load<T>(w, 6 * size), k + 4, 9);
      h = step<T>(2, h, e, f, g, load<T>(w, 6 * size + SET_BYTES), k + 4, 9);
      c = step<T>(2, c, d, a, b, load<T>(w, 11 * size), k + 8, 14);
      g = step<T>(2, g, h, e, f, load<T>(w, 11 * size + SET_BYTES), k + 8, 14);
      b = step<T>(2, b, c, d, a, load<T>(w, 0 * size), k + 12, 20);
      f = step<T>(2, f, g, h, e, load<T>(w, 0 * size + SET_BYTES), k + 12, 20);
    }
    for (let k = SINES + 128, w = WORDS; k < SINES + 192; k += 16, w -= 4 * size) {
      a = step<T>(3, a, b, c, d, load<T>(w, 21 * size), k + 0, 4);
      e = step<T>(3, e, f, g, h, load<T>(w, 21 * size + SET_BYTES), k + 0, 4);
      d = step<T>(3, d, a, b, c, load<T>(w, 24 * size), k + 4, 11);
      h = step<T>(3, h, e, f, g, load<T>(w, 24 * size + SET_BYTES), k + 4, 11);
      c = step<T>(3, c, d, a, b, load<T>(w, 27 * size), k + 8, 16);
      g = step<T>(3, g, h, e, f, load<T>(w, 27 * size + SET_BYTES), k + 8, 16);
      b = step<T>(3, b, c, d, a, load<T>(w, 30 * size), k + 12, 23);
      f = step<T>(3, f, g, h, e, load<T>(w, 30 * size + SET_BYTES), k + 12, 23);
    }
    for (let k = SINES + 192, w = WORDS; k < SINES + 256; k += 16, w -= 4 * size) {
      a = step<T>(4, a, b, c, d, load<T>(w, 16 * size), k + 0, 6);
      e = step<T>(4, e, f, g, h, load<T>(w, 16 * size + SET_BYTES), k + 0, 6);
      d = step<T>(4, d, a, b, c, load<T>(w, 23 * size), k + 4, 10);
      h = step<T>(4, h, e, f, g, load<T>(w, 23 * size + SET_BYTES), k + 4, 10);
      c = step<T>(4, c, d, a, b, load<T>(w, 30 * size), k + 8, 15);
      g = step<T>(4, g, h, e, f, load<T>(w, 30 * size + SET_BYTES), k + 8, 15);
      b = step<T>(4, b, c, d, a, load<T>(w, 21 * size), k + 12, 21);
      f = step<T>(4, f, g, h, e, load<T>(w, 21 * size + SET_BYTES), k + 12, 21);
    }
    addToState<T>(STATES, a, b, c, d);
    if (isPair) addToState<T>(second, e, f, g, h);
  }
}

/** The functions F, G, H and I are arranged so that few operations wait for `b`. */
@inline
function step<T>(round: i32, a: T, b: T, c: T, d: T, word: T, sine: usize, bits: i32): T {
  let sum = plus<T>(a, plus<T>(word, splat<T>(sine)));
  if (round == 1) sum = plus<T>(sum, xor<T>(d, and<T>(b, xor<T>(c, d))));
  if (round == 2) sum = plus<T>(plus<T>(sum, and<T>(c, not<T>(d))), and<T>(b, d));
  if (round == 3) sum = plus<T>(sum, xor<T>(b, xor<T>(c, d)));
  if (round == 4) sum = plus<T>(sum, xor<T>(c, or<T>(b, not<T>(d))));
  return plus<T>(b, rotate<T>(sum, bits));
}

@inline
function addToState<T>(state: usize, a: T, b: T, c: T, d: T): void {
  store<T>(state, plus<T>(a, load<T>(state)));
  store<T>(state, plus<T>(b, load<T>(state, 32)), 32);
  store<T>(state, plus<T>(c, load<T>(state, 64)), 64);
  store<T>(state, plus<T>(d, load<T>(state, 96)), 96);
}

/** Loads one block. For four streams, each vector gets the same word of every stream. */
@inline
function take<T>(sources: usize, offset: usize, words: usize): void {
  for (let at: usize = 0; at < 64; at += 16) {
    const row0 = v128.load(load<usize>(sources) + offset + at);
    if (isVector<T>()) {
      const row1 = v128.load(load<usize>(sources, 4) + offset + at);
      const row2 = v128.load(load<usize>(sources, 8) + offset + at);
      const row3 = v128.load(load<usize>(sources, 12) + offset + at);
      const low01 = v128.shuffle<u32>(row0, row1, 0, 4, 1, 5);
      const low23 = v128.shuffle<u32>(row2, row3, 0, 4, 1, 5);
      const high01 = v128.shuffle<u32>(row0, row1, 2, 6, 3, 7);
      const high23 = v128.shuffle<u32>(row2, row3, 2, 6, 3, 7);
      put<T>(words + at * 4, v128.shuffle<u64>(low01, low23, 0, 2));
      put<T>(words + at * 4 + 16, v128.shuffle<u64>(low01, low23, 1, 3));
      put<T>(words + at * 4 + 32, v128.shuffle<u64>(high01, high23, 0, 2));
      put<T>(words + at * 4 + 48, v128.shuffle<u64>(high01, high23, 1, 3));
    } else {
      put<T>(words + at, row0);
    }
  }
}

/** The block is stored twice in a row, so that the index of a word needs no modulo. */
@inline
function put<T>(at: usize, words: v128): void {
  v128.store(at, words);
  v128.store(at, words, 16 * sizeof<T>());
}

@inline
function plus<T>(x: T, y: T): T {
  if (isVector<T>()) return i32x4.add(x, y);
  else return x + y;
}

@inline
function xor<T>(x: T, y: T): T {
  if (isVector<T>()) return v128.xor(x, y);
  else return x ^ y;
}

@inline
function and<T>(x: T, y: T): T {
  if (isVector<T>()) return v128.and(x, y);
  else return x & y;
}

@inline
function or<T>(x: T, y: T): T {
  if (isVector<T>()) return v128.or(x, y);
  else return x | y;
}

@inline
function not<T>(x: T): T {
  if (isVector<T>()) return v128.not(x);
  else return ~x;
}

@inline
function rotate<T>(x: T, bits: i32): T {
  if (isVector<T>()) return v128.or(i32x4.shl(x, bits), i32x4.shr_u(x, 32 - bits));
  else return rotl<u32>(x, bits);
}

@inline
function splat<T>(at: usize): T {
  if (isVector<T>()) return v128.load_splat<u32>(at);
  else return load<u32>(at);
}
