import { createHash } from 'node:crypto';

import fc from 'fast-check';

import { createCodec, passesSelfTest } from '../src/index';
import type { Codec } from '../src/index';

const arenaBytes = 4 * 1024 * 1024;

const stripes = fc
  .record({ k: fc.integer({ min: 1, max: 16 }), m: fc.integer({ min: 1, max: 16 }) })
  .chain(({ k, m }) =>
    fc.record({
      profile: fc.constant({ k, m }),
      blockBytes: fc.constantFrom(16, 48, 4_096, 65_552),
      missing: fc.uniqueArray(fc.nat(k + m - 1), { maxLength: m }),
      coefficients: fc.uint8Array({ minLength: k, maxLength: k }),
    }),
  );

it('without SIMD, a codec computes the same parity, rebuilt shards and partial sums', () => {
  const codecs = [true, false].map((usesSimd) => createCodec({ arenaBytes, usesSimd }));
  const property = fc.property(stripes, ({ profile, blockBytes, missing, coefficients }) => {
    const count = profile.k + profile.m;
    const outputLength = (count + 1) * blockBytes;
    const noise = createHash('shake128', { outputLength }).update(coefficients).digest();
    const run = (codec: Codec): Buffer => {
      const base = codec.arena.allocate(outputLength)!;
      const offsetOf = (index: number): number => base + index * blockBytes;
      const blocks = Array.from({ length: count }, (_, index) => offsetOf(index));
      codec.memory.set(noise, base);
      codec.encodeBlocks(profile, blocks, blockBytes);
      for (const index of missing) codec.memory.fill(7, offsetOf(index), offsetOf(index + 1));
      // Overwrites the library's scratch memory, where stale shards could pass for rebuilt ones.
      expect(passesSelfTest(codec)).toBe(true);
      const present = blocks.map((offset, index) => (missing.includes(index) ? null : offset));
      const targets = missing.map((shardIndex) => ({ shardIndex, offset: offsetOf(shardIndex) }));
      codec.reconstruct(profile, present, targets, blockBytes);
      codec.combine(coefficients, blocks.slice(0, profile.k), offsetOf(count), blockBytes);
      codec.arena.free(base);
      return Buffer.from(codec.memory.subarray(base, base + outputLength));
    };
    const [simd, portable] = codecs.map(run);
    expect(portable!.equals(simd!)).toBe(true);
  });
  fc.assert(property, { numRuns: 60 });
});

it('the self-test fails for a codec that gets one bit wrong', () => {
  const codec = createCodec({ arenaBytes });
  const reconstruct = codec.reconstruct.bind(codec);
  codec.reconstruct = (profile, blocks, targets, blockBytes) => {
    reconstruct(profile, blocks, targets, blockBytes);
    codec.memory[targets.at(-1)!.offset + blockBytes - 1]! ^= 1;
  };
  expect(passesSelfTest(codec)).toBe(false);
});
