import { encodeRecord } from '@azimuth/records';
import type { BlobRef, VersionBody, VersionHead } from '@azimuth/records';
import fc from 'fast-check';

import {
  decodeBody,
  decodeVersion,
  encodeBody,
  encodeVersion,
  hasOlderVersion,
} from '../../src/index-group/record-codec';

const BLOB: BlobRef = {
  blobId: 'ab'.repeat(16),
  pgId: 7,
  sizeBytes: 1_000_000,
  profile: { k: 4, m: 2 },
  blockBytes: 262_144,
  isReduced: false,
};

describe('the body of a version', () => {
  it('has the bytes that the general encoder gives it, whatever the length', () => {
    for (const lengthBytes of [0, 1, 0xff, 0x100, 4_096, 0xffff, 0x10000]) {
      const inline = Buffer.alloc(lengthBytes, 'x');
      const bytes = Buffer.concat(encodeBody({ inline, blobs: [], parts: null }));
      expect(bytes.equals(encodeRecord([inline, [], null]))).toBe(true);
    }
  });

  it('comes back as it was', () => {
    const bodies = fc.record({
      inline: fc.option(fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes))),
      blobs: fc.constantFrom<BlobRef[]>([], [BLOB], [BLOB, { ...BLOB, isReduced: true }]),
      parts: fc.constant<VersionBody['parts']>(null),
    });
    fc.assert(
      fc.property(bodies, (body) => {
        const found = decodeBody(Buffer.concat(encodeBody(body)));
        expect({ ...found, inline: found.inline && Buffer.from(found.inline) }).toEqual(body);
      }),
    );
  });
});

const ATTRIBUTES = {
  storageClass: 'STANDARD_IA',
  owner: 'me',
  headers: { expires: 'never' },
  userMetadata: { colour: 'blue' },
  tags: { team: 'red' },
  acl: '{}',
};
const HEAD: VersionHead = {
  key: 'a',
  versionId: 'null',
  sequence: 9,
  isDeleteMarker: false,
  sizeBytes: 3,
  etag: 'e',
  lastModifiedMs: 5,
  checksum: { algorithm: 'SHA256', type: 'FULL_OBJECT', value: 'AAAA' },
  partsCount: 0,
  ...ATTRIBUTES,
};

const LINKS = { olderSequence: 7, newerSequence: 0, nullSequence: 9 };

describe('the format of stored records', () => {
  it('stays: heads and blobs are arrays, in the order of docs/on-disk-format.md', () => {
    const { headers, userMetadata, tags, acl } = ATTRIBUTES;
    const first = encodeRecord([false, 3, 'e', 5, 'STANDARD_IA', 'me', 'SHA256', 'FULL_OBJECT']);
    const second = ['null', 9, 7, 0, 9, headers, userMetadata, 'AAAA', 0, tags, acl];
    const head = Buffer.concat([Buffer.from([0, first.length]), first, encodeRecord(second)]);
    expect(encodeVersion({ head: HEAD, ...LINKS })).toEqual(head);

    const blob = [BLOB.blobId, 7, 1_000_000, 4, 2, 262_144, false];
    const body = { inline: null, blobs: [BLOB], parts: null };
    expect(Buffer.concat(encodeBody(body))).toEqual(encodeRecord([null, [blob], null]));
  });

  it('keeps fields of later versions of the code, which this one does not know', () => {
    const later = { laterAttribute: { mode: 'GOVERNANCE', untilMs: 7 }, more: 1 };
    const version = { head: { ...HEAD, ...later }, ...LINKS };
    expect(decodeVersion('a', encodeVersion(version))).toEqual(version);
    const body = { inline: null, blobs: [{ ...BLOB, ...later }, BLOB], parts: null };
    expect(decodeBody(Buffer.concat(encodeBody(body)))).toEqual(body);
  });
});

describe('the link to an older version', () => {
  const sequences = [0, 1, 0x7f, 0x80, 0xff, 0x100, 0x10000, 2 ** 31, 2 ** 32, 2 ** 53 - 1];

  it.each([4, 31, 32, 255])('is found after a version id of %d characters', (length) => {
    for (const sequence of sequences) {
      for (const olderSequence of sequences) {
        const head = { ...HEAD, versionId: 'v'.repeat(length), sequence };
        const content = encodeVersion({ head, olderSequence, newerSequence: 1, nullSequence: 1 });
        expect(hasOlderVersion(content)).toBe(olderSequence !== 0);
      }
    }
  });
});
