import { schedulerOf } from '@azimuth/common';

import { writeJson } from '../src/api/write-json';
import { listBuckets } from '../src/buckets/bucket-records';
import type { ClusterAccess } from '../src/cluster-access';
import { callOperation } from '../src/operations';
import { ClusterRegion } from '../src/regions/cluster-region';
import { makeCluster } from './memory-cluster';

const bucket = 'photos';
let cluster: ClusterAccess;

beforeEach(async () => {
  ({ cluster } = await makeCluster());
});

/** Overrides fields in the results of index queries, to stand for more than a test can store. */
function inflate(fields: Record<string, object>): void {
  const query = cluster.metadata.queryIndex.bind(cluster.metadata);
  jest.spyOn(cluster.metadata, 'queryIndex').mockImplementation(async (group, name, args) => {
    const result = await query(group, name, args);
    return (name in fields ? { ...(result as object), ...fields[name] } : result) as never;
  });
}

function createBucket(digit: number, configurations: Record<string, string>) {
  const names = { name: `bucket-${digit}`, bucketId: String(digit).repeat(32), owner: 'me' };
  return cluster.metadata.root('CreateBucket', { ...names, versioning: 'enabled', configurations });
}

it('explains only some of 100 versions with 10,000 parts, and says so', async () => {
  const blob = { blobId: 'b', pgId: 1, profile: { k: 1, m: 0 }, sizeBytes: 1, isReduced: false };
  inflate({
    ListVersions: { entries: Array(100).fill({ key: 'cat', versionId: null }) },
    GetVersion: { body: { inline: null, blobs: Array(10_000).fill(blob) } },
  });
  const { versions, isTruncated } = await callOperation(cluster, 'ExplainVersions', {
    bucket,
    key: 'cat',
  });
  expect([versions.length, isTruncated]).toEqual([1, true]);
  const { sample } = await callOperation(cluster, 'ExplainBucket', { bucket });
  expect(sample).toMatchObject({ blobsRead: 50_000, isComplete: false });
});

it('sums a backlog with more entries than a function can have arguments', async () => {
  await createBucket(1, { 'replication-targets': JSON.stringify({ copy: { region: 'west' } }) });
  inflate({ GetCopyBacklog: { oldest: Array(200_000).fill({ destination: 'copy', sinceMs: 7 }) } });
  expect(await new ClusterRegion(cluster).backlog('west')).toMatchObject({ sinceMs: 7 });
});

it('reads large buckets from the root leader in several pages', async () => {
  for (let digit = 0; digit < 8; digit += 1)
    await createBucket(digit, { cors: 'x'.repeat(200_000) });
  const queries = jest.spyOn(cluster.metadata, 'queryRoot');
  expect(await listBuckets(cluster)).toHaveLength(9);
  expect(queries).toHaveBeenCalledTimes(2);
});

it('goes on with a rewrap when a tenant has deleted its bucket', async () => {
  jest.spyOn(cluster.metadata, 'queryRoot').mockResolvedValue(null);
  expect(await callOperation(cluster, 'RewrapDataKeys', {})).toEqual({ failed: 0 });
  await expect(callOperation(cluster, 'RewrapDataKeys', { bucket })).rejects.toThrow('NOT_FOUND');
});

it('writes a long result in small chunks, with the text of JSON.stringify', async () => {
  const rows = Array(20_000).fill({ key: '😀\n"', none: undefined });
  const value = {
    result: { none: undefined, '"': [undefined, NaN], empty: {}, nothing: null, rows },
  };
  const chunks: Uint8Array[] = [];
  await writeJson(
    value,
    (chunk) => void chunks.push(chunk),
    schedulerOf(cluster.clock).background(''),
  );
  expect(Buffer.concat(chunks).toString()).toBe(`${JSON.stringify(value)}\n`);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(100_000);
});
