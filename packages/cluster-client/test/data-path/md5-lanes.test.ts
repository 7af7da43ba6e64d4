import { createHash } from 'node:crypto';

import { seededRandom } from '@azimuth/common';

import { BodyDigests } from '../../src/data-path/checksums/checksum';
import { Md5Lanes } from '../../src/data-path/checksums/md5-lanes';

const md5 = (bytes: Uint8Array): Buffer => createHash('md5').update(bytes).digest();

describe('MD5 in lanes', () => {
  test('pads every length as OpenSSL does', () => {
    const lanes = new Md5Lanes(1);
    for (let length = 0; length <= 200; length += 1) {
      const bytes = seededRandom(length).bytes(length);
      const stream = lanes.open();
      stream.update(bytes);
      expect(stream.finish()).toEqual(md5(bytes));
    }
  });

  test.each(
    [1, 2, 3, 5, 8, 9, 50].flatMap((count) => [100, 200_000].map((chunk) => [count, chunk])),
  )(
    'keeps streams apart, also beside abandoned ones: %i streams (the seed), chunks up to %i bytes',
    (count, chunkBytesMax) => {
      const random = seededRandom(count);
      const source = random.bytes(2 * chunkBytesMax);
      const lanes = new Md5Lanes(8);
      const open = () => ({ ours: lanes.open(), theirs: createHash('md5') });
      const streams = Array.from({ length: count }, open);
      for (let step = 0; step < 1_000; step += 1) {
        const index = random.below(count);
        const { ours, theirs } = streams[index]!;
        const chunk = Buffer.from(
          source.subarray(random.below(chunkBytesMax)).subarray(0, random.below(chunkBytesMax)),
        );
        theirs.update(chunk);
        ours.update(chunk);
        // Overwrite the input, as a caller that reuses its buffer would.
        chunk.fill(0);
        if (step < 500 || random.below(10) > 0) continue;
        if (random.below(4) > 0) expect(ours.finish()).toEqual(theirs.digest());
        streams[index] = open();
      }
      for (const { ours, theirs } of streams) expect(ours.finish()).toEqual(theirs.digest());
    },
  );

  test('counts more than 2^32 bits', () => {
    const [ours, theirs] = [new Md5Lanes().open(), createHash('md5')];
    const chunk = Buffer.alloc(2 ** 20, 'a');
    for (let count = 0; count < 513; count += 1)
      for (const each of [ours, theirs]) each.update(chunk);
    expect(ours.finish()).toEqual(theirs.digest());
  });

  test('large uploads that overlap each get their own digest', async () => {
    const bodies = [1, 2, 3].map((seed) => seededRandom(seed).bytes(300_000 + seed));
    const all = await Promise.all(bodies.map(({ length }) => BodyDigests.open(['MD5'], length)));
    all.forEach((digests, index) => digests.update(bodies[index]!));
    const results = await Promise.all(all.map((digests) => digests.finish()));
    expect(results.map((each) => each.get('MD5'))).toEqual(bodies.map(md5));
  });
});
