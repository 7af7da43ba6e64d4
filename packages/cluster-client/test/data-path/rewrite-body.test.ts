import { createdMsOfBlob } from '@azimuth/records';
import type { BlobRef, VersionBody } from '@azimuth/records';

import type { DataPath } from '../../src/data-path/data-path';
import { rewriteBody } from '../../src/data-path/rewrite-body';
import { makeBody, makeFixture, md5, sourceOf } from './data-path-fixture';
import type { Fixture } from './data-path-fixture';

const MIB = 1024 * 1024;
const textOf = (sizeBytes: number) =>
  Buffer.from(makeBody(sizeBytes).toString('hex', 0, sizeBytes).slice(0, sizeBytes));

/** Stores `bytes` like an upload in three parts, and rewrites them for an archive. */
async function archive(
  fixture: Fixture,
  bytes: Buffer,
  dataPath: DataPath = fixture.dataPath,
): Promise<VersionBody> {
  const parts = [
    await fixture.write(bytes.subarray(0, 10_000)),
    await fixture.write(bytes.subarray(10_000, -5)),
  ];
  const body = {
    blobs: parts.flatMap(({ data }) => data.blobs),
    inline: bytes.subarray(-5),
    parts: null,
  };
  const options = { sizeBytes: bytes.length, indexSlot: 3, isCompressed: true };
  return { ...(await fixture.settle(rewriteBody(dataPath, body, options))), parts: null };
}

it.each([20_000, 5 * MIB])(
  'dates a copy of %i bytes by the cluster, not by its own clock',
  async (size) => {
    const copy = await archive(makeFixture({ blobTimeMs: () => 1_234_000 }), makeBody(size));
    expect(copy.blobs.map(({ blobId }) => createdMsOfBlob(blobId))).toEqual([1_234_000]);
  },
);

describe('the copy of a body for an archive', () => {
  it.each([
    ['zeros that shrink below the inline limit', Buffer.alloc(2 * MIB), 0.01],
    ['text with a short last frame', textOf(4 * MIB + 1), 0.6],
    ['random bytes, which stay as they are', makeBody(5 * MIB), 1],
  ])('is one blob that can be read in any range: %s', async (_, bytes, ratioMax) => {
    const fixture = makeFixture();
    const copy = await archive(fixture, bytes);
    expect(copy.blobs).toHaveLength(1);
    expect(copy.blobs[0]!.sizeBytes).toBeLessThanOrEqual(ratioMax * bytes.length);
    const end = bytes.length;
    for (const [from, to] of [
      [0, end],
      [0, 1],
      [MIB - 1, MIB + 1],
      [MIB, 2 * MIB],
      [end - 1, end],
    ] as const) {
      expect(md5(await fixture.read(copy, from, to))).toBe(md5(bytes.subarray(from, to)));
    }
  });

  it('is discarded when it reads back differently', async () => {
    const fixture = makeFixture();
    const discarded: BlobRef[] = [];
    const faulty: DataPath = {
      ...fixture.dataPath,
      write: (_source, options) =>
        fixture.dataPath.write(sourceOf(makeBody(options.sizeBytes, 2), MIB), options),
      discard: (blobs) => discarded.push(...blobs),
    };
    await expect(archive(fixture, makeBody(50_000), faulty)).rejects.toThrow('CHECKSUM_MISMATCH');
    expect(discarded).toHaveLength(1);
  });
});
