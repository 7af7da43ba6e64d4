import {
  ListMultipartUploadsCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import type { ChecksumAlgorithm } from '@aws-sdk/client-s3';
import { systemClock, systemNetwork } from '@azimuth/common';

import { AzimuthDestination } from '../../src/destination/azimuth-destination';
import type { VersionContent } from '../../src/destination/destination';
import { BUCKET, expectCopy, Region } from './region';
import type { StoredVersion } from './region';

const PART_BYTES = 5 * 1024 ** 2;
const SIZES = { inPartsBytesMin: PART_BYTES, partBytes: PART_BYTES };
const Key = 'large';
const { signal } = new AbortController();

let one: Region;
let two: Region;
let destination: AzimuthDestination;

beforeEach(async () => {
  [one, two] = [await Region.start(), await Region.start()];
  destination = new AzimuthDestination(
    await two.target('azimuth'),
    { network: systemNetwork, clock: systemClock },
    SIZES,
  );
});

afterEach(async () => {
  destination.close();
  await Promise.all([one.close(), two.close()]);
});

async function putWhole(ChecksumAlgorithm?: ChecksumAlgorithm): Promise<StoredVersion> {
  const Body = Buffer.alloc(PART_BYTES + 10_000, 'a long text ');
  const algorithm = ChecksumAlgorithm === undefined ? {} : { ChecksumAlgorithm };
  await one.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body, ...algorithm }));
  return one.version(Key);
}

/** Notes which bytes are read. The bytes from `brokenFrom` on cannot be read. */
function watched(version: StoredVersion, reads: number[], brokenFrom = Infinity): VersionContent {
  const content = one.contentOf(version);
  return {
    parts: content.parts,
    read: (from, to, stop) => {
      reads.push(from);
      const broken = { readInto: () => Promise.reject(new Error('cut')) };
      return from >= brokenFrom ? broken : content.read(from, to, stop);
    },
  };
}

describe('copies of large versions', () => {
  it.each<ChecksumAlgorithm | undefined>([undefined, 'SHA256', 'CRC64NVME'])(
    'R-20: a version with parts keeps them, its ETag and its checksum (%s)',
    async (algorithm) => {
      const version = await one.putInParts(Key, algorithm);
      expect(version.head.partsCount).toBe(2);
      for (let time = 0; time < 2; time += 1) {
        await destination.putVersion(version.head, one.contentOf(version), signal);
        await expectCopy([one, two], version);
      }
    },
  );

  it.each<ChecksumAlgorithm | undefined>([undefined, 'SHA256'])(
    'R-20: a version without parts has none there either, although it is sent in parts (%s)',
    async (algorithm) => {
      const version = await putWhole(algorithm);
      const reads: number[] = [];
      await destination.putVersion(version.head, watched(version, reads), signal);
      expect(reads).toEqual([0, PART_BYTES]);
      await expectCopy([one, two], version);
      // a repetition sends no bytes.
      await destination.putVersion(version.head, watched(version, reads), signal);
      expect(reads).toHaveLength(2);
    },
  );

  it('a copy that was cut off continues with the parts that are missing', async () => {
    const { head } = await putWhole();
    const version = await one.version(Key);
    const reads: number[] = [];
    const cut = destination.putVersion(head, watched(version, reads, PART_BYTES), signal);
    await expect(cut).rejects.toThrow('cut');

    // Tags that were changed meanwhile are those of the copy.
    const Tagging = { TagSet: [{ Key: 'colour', Value: 'red' }] };
    await one.s3.send(new PutObjectTaggingCommand({ Bucket: BUCKET, Key, Tagging }));
    const changed = await one.version(Key);
    reads.length = 0;
    await destination.putVersion(changed.head, watched(changed, reads), signal);
    expect(reads).toEqual([PART_BYTES]);
    await expectCopy([one, two], changed);
  });

  it('corrupt parts are refused at the end, and sent again', async () => {
    const version = await putWhole('CRC32');
    const corrupt: VersionContent = {
      parts: null,
      read: (from, to) => ({
        readInto: async (sink) => {
          await sink(Buffer.alloc(to - from, 'other'));
        },
      }),
    };
    const copy = destination.putVersion(version.head, corrupt, signal);
    await expect(copy).rejects.toMatchObject({ scope: 'temporary', reason: 'BadDigest' });
    expect(await two.find(Key)).toBeNull();
    await destination.putVersion(version.head, one.contentOf(version), signal);
    await expectCopy([one, two], version);
  });

  it('nobody else may add parts to the upload of a replica', async () => {
    const version = await putWhole();
    const cut = destination.putVersion(version.head, watched(version, [], 0), signal);
    await expect(cut).rejects.toThrow('cut');
    const { Uploads } = await two.s3.send(new ListMultipartUploadsCommand({ Bucket: BUCKET }));
    const part = { Bucket: BUCKET, Key, UploadId: Uploads![0]!.UploadId, PartNumber: 1, Body: 'x' };
    await expect(two.s3.send(new UploadPartCommand(part))).rejects.toThrow('Access Denied');
  });
});
