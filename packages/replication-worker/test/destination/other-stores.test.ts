import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemClock, systemNetwork } from '@azimuth/common';
import { plainAttributes, TAKES_REPLICAS_HEADER } from '@azimuth/records';
import type { VersionHead } from '@azimuth/records';

import type { Destination, VersionContent } from '../../src/destination/destination';
import { openDestination } from '../../src/destination/open-destination';

const { signal } = new AbortController();
const EMPTY: VersionContent = { parts: null, read: () => ({ readInto: () => Promise.resolve() }) };

let writes: string[];
let status: number;
let refusesUploads: boolean;
let own: Record<string, string>;
let listing: string;
let tagging: unknown;
let destination: Destination;

/** Accepts everything, and drops the leading slashes of a key, as MinIO 2025-01-20 does. */
const store = createServer((request, response) => {
  const { method = '', url = '' } = request;
  const [path = '', query] = url.split('?');
  const key = path.replace(/^\/photos\/*/, '');
  if (query === undefined) writes.push(`${method} ${key}`);
  response.writeHead(refusesUploads && method === 'POST' ? 403 : status, {
    'x-amz-version-id': '1',
    ...own,
  });
  tagging = request.headers['x-amz-tagging'];
  const body = url.endsWith('versions=') ? listing : `<Status>Enabled</Status><Key>${key}</Key>`;
  request.resume().on('end', () => response.end(body));
});

beforeAll(() => once(store.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => void store.close());
afterEach(() => destination.close());

function open(kind: 'azimuth' | 's3'): void {
  [writes, status, refusesUploads, own] = [[], 200, false, {}];
  const endpoint = `http://127.0.0.1:${(store.address() as AddressInfo).port}`;
  const target = { endpoint, region: 'there', kind, accessKey: 'a', sealedSecretKey: '' };
  const address = { bucket: 'photos', target, secretKey: 's', region: 'here' };
  destination = openDestination(address, { network: systemNetwork, clock: systemClock });
}

function headOf(key: string, userMetadata = {}): VersionHead {
  const version = { key, versionId: 'v', sizeBytes: 0, partsCount: 0, checksum: null };
  const etag = 'd41d8cd98f00b204e9800998ecf8427e';
  return { ...plainAttributes('me'), ...version, etag, userMetadata } as VersionHead;
}

it.each([
  [200, 'bucket DstNotAzimuth'],
  [403, 'bucket DstNotAzimuth'],
  [502, 'temporary'],
])('R-28: a target of the kind azimuth whose %d is not ours gets nothing', async (given, error) => {
  open('azimuth');
  status = given;
  await expect(destination.putVersion(headOf('k'), EMPTY, signal)).rejects.toThrow(error);
  await expect(destination.putMarker(headOf('k'), signal)).rejects.toThrow(error);
  await expect(destination.check(signal)).rejects.toThrow(error);
  expect(writes).toEqual([]);
});

it.each(['/k', '//k', '/', 'k__XLDIR__'])('R-26: %s changes no other key there', async (key) => {
  open('s3');
  const error = 'version DstCannotTakeKey';
  await expect(destination.putVersion(headOf(key), EMPTY, signal)).rejects.toThrow(error);
  await expect(destination.putMarker(headOf(key), signal)).rejects.toThrow(error);
  expect(writes).toEqual([]);
});

it('R-26: an unusual key is copied when the store keeps it', async () => {
  open('s3');
  await destination.putVersion(headOf('a//b'), EMPTY, signal);
  expect(writes).toEqual(['PUT a//b']);
});

it('R-26: an archive that the store would unpack is not copied', async () => {
  open('s3');
  const head = headOf('k', { 'snowball-auto-extract': 'true' });
  await expect(destination.putVersion(head, EMPTY, signal)).rejects.toThrow('SrcObjectNotEligible');
  expect(writes).toEqual([]);
});

it('R-26: a store that refuses the question about one key still gets the others', async () => {
  open('s3');
  refusesUploads = true;
  await expect(destination.putVersion(headOf('a//b'), EMPTY, signal)).rejects.toMatchObject({
    scope: 'version',
  });
});

it('R-28: a proxy that has lost its way to the region fails no version permanently', async () => {
  open('azimuth');
  own = { [TAKES_REPLICAS_HEADER]: '1' };
  await destination.putMarker(headOf('k'), signal);
  [own, status] = [{}, 404];
  await expect(destination.putMarker(headOf('k'), signal)).rejects.toThrow('bucket DstNotAzimuth');
});

it('Ceph RGW: a space in a tag is not sent as a plus', async () => {
  open('s3');
  await destination.putVersion(
    { ...headOf('k'), tags: { 'a b': 'data science+1' } },
    EMPTY,
    signal,
  );
  expect(tagging).toBe('a%20b=data%20science%2B1');
});

it('SeaweedFS: finds a key with % in a listing that is not encoded', async () => {
  open('s3');
  const head = { ...headOf('100%.txt'), isDeleteMarker: true };
  listing = `<ListVersionsResult><IsTruncated>false</IsTruncated><DeleteMarker><Key>100%.txt</Key>
    <IsLatest>true</IsLatest><LastModified>2026-01-01</LastModified></DeleteMarker></ListVersionsResult>`;
  expect(await destination.findOnTop?.([head], signal)).toMatchObject({ head });
  listing = '<html/>';
  await expect(destination.findOnTop?.([head], signal)).rejects.toThrow('DstMalformedListing');
});
