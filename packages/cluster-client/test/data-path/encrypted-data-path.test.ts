import { createDecipheriv, createHash, randomBytes } from 'node:crypto';

import { mapLimited } from '@azimuth/common';
import type { ByteSink, ByteSource } from '@azimuth/common';
import { CHUNK_PLAIN_BYTES, CHUNK_TAG_BYTES, joinedStreams } from '@azimuth/records';
import type { VersionBody } from '@azimuth/records';
import fc from 'fast-check';

import type { DataPath } from '../../src/data-path/data-path';
import type { BodyKey } from '../../src/data-path/encrypted-chunks';
import { ciphertextOf, encryptedDataPath } from '../../src/data-path/encrypted-data-path';

const KEYS: BodyKey = { key: Buffer.alloc(32, 1), innerKey: null, name: 'bucket/key' };
const STORED = CHUNK_PLAIN_BYTES + CHUNK_TAG_BYTES;
const PLAIN = randomBytes(10 * CHUNK_PLAIN_BYTES);

async function push(bytes: Uint8Array, chunkBytes: number, sink: ByteSink): Promise<void> {
  for (let at = 0; at < bytes.length; at += chunkBytes)
    await sink(bytes.subarray(at, at + chunkBytes));
}

/** Keeps each body in its `inline` field, and counts the bytes that are read. */
function inlinePath(chunkBytes = 50_000): DataPath & { readBytes: number } {
  return {
    readBytes: 0,
    async write(source, { sizeBytes }) {
      const chunks: Buffer[] = [];
      await source.readInto((chunk) => void chunks.push(Buffer.from(chunk)));
      const inline = Buffer.concat(chunks);
      expect(inline.length).toBe(sizeBytes);
      return { data: { inline, blobs: [], missing: [] }, sizeBytes, digests: new Map() };
    },
    read({ inline }, { from, to }, sink) {
      this.readBytes += to - from;
      return push(inline!.subarray(from, to), chunkBytes, sink);
    },
    discard: () => undefined,
  };
}

async function write(path: DataPath, plain: Buffer, chunkBytes = 50_000): Promise<VersionBody> {
  const source: ByteSource = { readInto: (sink) => push(plain, chunkBytes, sink) };
  const { data, digests } = await path.write(source, {
    sizeBytes: plain.length,
    indexSlot: 0,
    digests: ['MD5'],
  });
  expect(digests.get('MD5')).toEqual(createHash('md5').update(plain).digest());
  return { ...data, parts: null };
}

async function read(
  path: DataPath,
  body: VersionBody,
  from: number,
  to: number,
  chunks: Buffer[] = [],
): Promise<Buffer> {
  await path.read(body, { from, to }, (chunk) => void chunks.push(Buffer.from(chunk)));
  return Buffer.concat(chunks);
}

function joined(...bodies: VersionBody[]): VersionBody {
  return {
    inline: Buffer.concat(bodies.map(({ inline }) => inline!)),
    blobs: [],
    parts: null,
    ...joinedStreams(bodies),
  };
}

it('returns every range of every body, however the bytes are cut', async () => {
  const nearEdge = fc
    .tuple(fc.nat(9), fc.integer({ min: -17, max: 17 }))
    .map(([count, rest]) => Math.max(0, count * CHUNK_PLAIN_BYTES + rest));
  const chunk = fc.oneof(
    fc.integer({ min: 3_000, max: 300_000 }),
    fc.integer({ min: CHUNK_PLAIN_BYTES - 2, max: STORED + 2 }),
  );
  await fc.assert(
    fc.asyncProperty(
      fc.array(nearEdge, { minLength: 1, maxLength: 3 }),
      nearEdge,
      nearEdge,
      chunk,
      fc.boolean(),
      async (sizes, start, length, chunkBytes, isDual) => {
        const path = encryptedDataPath(inlinePath(chunkBytes), {
          ...KEYS,
          innerKey: isDual ? Buffer.alloc(32, 2) : null,
        });
        const parts = sizes.map((size) => PLAIN.subarray(0, size));
        const body = joined(
          ...(await mapLimited(parts, 1, (part) => write(path, part, chunkBytes))),
        );
        const all = Buffer.concat(parts);
        const [from, to] = [Math.min(start, all.length), Math.min(start + length, all.length)];
        expect((await read(path, body, from, to)).equals(all.subarray(from, to))).toBe(true);
      },
    ),
  );
});

it('reads only the chunks of a range', async () => {
  const stored = inlinePath();
  const path = encryptedDataPath(stored, KEYS);
  await read(path, await write(path, PLAIN), 3 * CHUNK_PLAIN_BYTES - 1, 3 * CHUNK_PLAIN_BYTES + 1);
  expect(stored.readBytes).toBe(2 * STORED);
});

it('keeps the format of docs/on-disk-format.md', async () => {
  const { inline, streams } = await write(
    encryptedDataPath(inlinePath(), KEYS, 7),
    PLAIN.subarray(0, CHUNK_PLAIN_BYTES + 5),
  );
  const decipher = createDecipheriv(
    'aes-256-gcm',
    KEYS.key,
    Buffer.from(`${streams![0]!.nonce}00000001`, 'hex'),
  );
  decipher.setAAD(Buffer.from('\x01\0\0\0\x07bucket/key')).setAuthTag(inline!.subarray(-16));
  expect(Buffer.concat([decipher.update(inline!.subarray(STORED, -16)), decipher.final()])).toEqual(
    PLAIN.subarray(CHUNK_PLAIN_BYTES, CHUNK_PLAIN_BYTES + 5),
  );
});

describe('E-10: a read refuses, and pushes no byte of', () => {
  const plain = PLAIN.subarray(0, 3 * CHUNK_PLAIN_BYTES);
  const written = (keys = KEYS, part = 1): Promise<VersionBody> =>
    write(encryptedDataPath(inlinePath(), keys, part), plain);
  const inOrder = (body: VersionBody, ...order: number[]): VersionBody => ({
    ...body,
    inline: Buffer.concat(
      order.map((index) => body.inline!.subarray(index * STORED, (index + 1) * STORED)),
    ),
  });
  const claiming = (body: VersionBody, change: object): VersionBody => ({
    ...body,
    streams: [{ ...body.streams![0]!, ...change }],
  });

  it.each<[string, (body: VersionBody) => VersionBody | Promise<VersionBody>]>([
    ['swapped chunks', (body) => inOrder(body, 1, 0, 2)],
    ['a repeated chunk', (body) => inOrder(body, 0, 0, 2)],
    ['a truncated body', (body) => inOrder(body, 0)],
    [
      'a truncated body with a matching size',
      (body) => claiming(inOrder(body, 0, 1), { sizeBytes: 2 * CHUNK_PLAIN_BYTES }),
    ],
    [
      'a flipped bit',
      (body) => ({ ...body, inline: body.inline!.with(70_000, body.inline![70_000]! ^ 1) }),
    ],
    ['another object', () => written({ ...KEYS, name: 'bucket/other' })],
    ['another version', () => written({ ...KEYS, key: Buffer.alloc(32, 9) })],
    ['another part', async () => claiming(await written(KEYS, 2), { number: 1 })],
    [
      'an earlier upload of the part',
      async (body) => ({ ...body, inline: (await written()).inline }),
    ],
    ['a body without streams', ciphertextOf],
  ])('%s', async (_name, change) => {
    const pushed: Buffer[] = [];
    const reading = read(
      encryptedDataPath(inlinePath(), KEYS),
      await change(await written()),
      0,
      2 * CHUNK_PLAIN_BYTES,
      pushed,
    );
    await expect(reading).rejects.toMatchObject({ code: 'DECRYPTION_FAILED' });
    expect(pushed).toHaveLength(0);
  });

  it('swapped parts', async () => {
    const pushed: Buffer[] = [];
    const body = joined(await written(KEYS, 2), await written(KEYS, 1));
    await expect(
      read(encryptedDataPath(inlinePath(), KEYS), body, 0, 10, pushed),
    ).rejects.toMatchObject({ code: 'DECRYPTION_FAILED' });
    expect(pushed).toHaveLength(0);
  });
});
