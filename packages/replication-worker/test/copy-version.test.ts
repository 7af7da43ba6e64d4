import type { MetadataClient } from '@azimuth/cluster-client';
import { FairSemaphore } from '@azimuth/common';
import { BUCKET_OWNER, plainAttributes } from '@azimuth/records';
import type { SentHead, VersionHead } from '@azimuth/records';
import type { ReplicationDestination } from '@azimuth/s3-protocol';

import { copyVersion } from '../src/copy-version';
import type { Destination } from '../src/destination/destination';

const HEAD = {
  ...plainAttributes('writer'),
  key: 'a',
  versionId: 'v',
  sequence: 1,
  sizeBytes: 0,
  isDeleteMarker: false,
  acl: '{}',
  replication: { copy: { rule: 'r', status: 'PENDING' } },
} as unknown as VersionHead;

async function sentHead(chosen: Partial<ReplicationDestination>): Promise<VersionHead> {
  const sent: VersionHead[] = [];
  const put = ({ completeMs, ...head }: SentHead): Promise<null> => {
    expect(completeMs).toBe(7);
    sent.push(head);
    return Promise.resolve(null);
  };
  const rule = {
    id: 'r',
    isEnabled: true,
    priority: 1,
    prefix: '',
    tags: {},
    destination: { bucket: 'copy', ...chosen },
    copiesDeleteMarkers: false,
  };
  const metadata = {
    queryIndex: () => Promise.resolve({ head: HEAD, body: null }),
    index: () => Promise.resolve(null),
  } as unknown as MetadataClient;
  const context = {
    metadata,
    bucketId: 'b',
    name: 'copy',
    destination: { putVersion: put } as unknown as Destination,
    rules: [rule],
    contentOf: () =>
      Promise.resolve({ parts: null, read: () => ({ readInto: () => Promise.resolve() }) }),
    owner: 'me',
    memory: new FairSemaphore({ permits: 1 }),
    recoveryPoint: () => ({ completeMs: 7 }),
    signal: new AbortController().signal,
  };
  const task = { group: 'index-0', key: 'a', versionId: 'v', sequence: 1, sinceMs: 0 };
  const outcome = await copyVersion(context, task as Parameters<typeof copyVersion>[1]);
  expect(outcome).toEqual({ kind: 'copied', sizeBytes: 0 });
  return sent[0]!;
}

describe('R-15: what a rule says about replicas', () => {
  it('is nothing: they are as their source', async () => {
    expect(await sentHead({})).toEqual(HEAD);
  });

  it('is another storage class', async () => {
    expect(await sentHead({ storageClass: 'STANDARD_IA' })).toEqual({
      ...HEAD,
      storageClass: 'STANDARD_IA',
    });
  });

  it('is another owner, who alone gets access', async () => {
    const sent = await sentHead({ overridesOwner: true, account: '000000000002' });
    expect(sent).toEqual({ ...HEAD, owner: BUCKET_OWNER, acl: null });
  });
});
