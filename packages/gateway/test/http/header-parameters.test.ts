import { digestBytes } from '@azimuth/cluster-client';
import { EMPTY_CHECKSUMS, withHeaderParameters } from '@azimuth/s3-protocol';

import { CHECKSUM_ALGORITHMS, checksumHeader } from '../../src/s3/checksums/checksum-headers';
import { refusal } from '../s3/refusal';

type Pairs = Readonly<Record<string, string>>;

function merge(received: Pairs, query: Pairs): Pairs {
  const headers = withHeaderParameters(
    new Map(Object.entries(received)),
    new Map(Object.entries(query)),
  );
  return Object.fromEntries(headers);
}

describe('a parameter that stands for a header is that header', () => {
  it.each<[string, Pairs, Pairs, Pairs]>([
    ['in any letter case', {}, { 'X-Amz-Acl': 'private' }, { 'x-amz-acl': 'private' }],
    ['trimmed, in bytes', {}, { 'x-amz-meta-a': ' é ' }, { 'x-amz-meta-a': 'Ã©' }],
    [
      'once, when both say the same',
      { 'x-amz-acl': 'a' },
      { 'x-amz-acl': 'a' },
      { 'x-amz-acl': 'a' },
    ],
    ['but no other parameter', {}, { 'x-id': 'PutObject', prefix: 'a', 'content-type': 'a/b' }, {}],
    [
      'but not what signs the request',
      {},
      {
        'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
        'X-Amz-Credential': 'a',
        'X-Amz-Date': 'a',
        'X-Amz-Expires': '1',
        'X-Amz-Security-Token': 'a',
        'X-Amz-Signature': 'a',
        'X-Amz-SignedHeaders': 'host',
      },
      {},
    ],
    [
      'but not the checksum of a body that the signer did not have',
      {},
      { 'x-amz-checksum-crc32': 'AAAAAA==', 'x-amz-sdk-checksum-algorithm': 'CRC32' },
      {},
    ],
    [
      'also what Signature Version 2 signs, where the header is missing',
      { 'content-md5': 'own' },
      { Signature: 'a', 'content-type': 'text/plain', 'content-md5': 'other' },
      { 'content-md5': 'own', 'content-type': 'text/plain' },
    ],
  ])('%s', (_rule, received, query, headers) => {
    expect(merge(received, query)).toEqual(headers);
  });

  it.each<[string, Pairs, Pairs]>([
    ['another value than the header', { 'x-amz-acl': 'private' }, { 'X-Amz-Acl': 'public-read' }],
    ['a line end', {}, { 'x-amz-meta-a': 'a\r\nset-cookie: b' }],
    ['a name that no header has', {}, { 'x-amz-meta-a b': 'a' }],
  ])('refuses %s', (_what, received, query) => {
    expect(() => merge(received, query)).toThrow(refusal('InvalidArgument'));
  });

  it('knows the checksum of nothing for every algorithm', async () => {
    const computed = CHECKSUM_ALGORITHMS.map(async (algorithm) => {
      const digest = await digestBytes(algorithm, new Uint8Array());
      return [checksumHeader(algorithm), digest.toString('base64')] as const;
    });
    expect(EMPTY_CHECKSUMS).toEqual(new Map(await Promise.all(computed)));
  });
});
