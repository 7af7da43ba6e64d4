import type { MetadataClient } from '@azimuth/cluster-client';
import { FairSemaphore } from '@azimuth/common';
import { plainAttributes } from '@azimuth/records';
import type { IndexCommands, ReplicationState, VersionHead } from '@azimuth/records';

import type { CopyTask } from '../src/copy-queue';
import { copyVersion } from '../src/copy-version';
import type { CopyContext } from '../src/copy-version';
import type { Destination } from '../src/destination/destination';

const VERSIONS = 15_000;

interface Query {
  readonly versionId?: string;
  readonly after: { readonly sequence: number } | null;
  readonly limit: number;
}

/** A key whose oldest version has this status in a plain S3 target. All newer ones are FAILED. */
function history(oldest: ReplicationState['status']) {
  const seen = { requests: 0, copies: 0, states: [] as unknown[] };
  const headOf = (sequence: number): VersionHead => {
    const state = { rule: 'r', status: sequence === 1 ? oldest : 'FAILED' };
    const marker = { key: 'k', versionId: String(sequence), sequence, isDeleteMarker: true };
    return {
      ...plainAttributes(''),
      ...marker,
      replication: { copy: state },
    } as unknown as VersionHead;
  };
  const response = (name: string, { versionId, after, limit }: Query): unknown => {
    if (name === 'GetVersion') return versionId === '1' ? { head: headOf(1), body: null } : null;
    const first = (after?.sequence ?? VERSIONS + 1) - 1;
    const entries = Array.from({ length: Math.min(limit, first) }, (_, index) => ({
      head: headOf(first - index),
    }));
    return { entries, isTruncated: first > limit, next: { sequence: first - limit + 1 } };
  };
  const metadata = {
    queryIndex: (_: string, name: string, query: Query) => Promise.resolve(response(name, query)),
    index(_: string, __: string, args: IndexCommands['UpdateVersion']['args']) {
      seen.states.push([args.versionId, args.replication?.states['copy']?.status]);
      return Promise.resolve();
    },
  } as unknown as MetadataClient;
  const destination = {
    findOnTop: () => Promise.resolve(void (seen.requests += 1)),
    putMarker: () => Promise.resolve(void (seen.copies += 1)),
  } as unknown as Destination;
  const context: CopyContext = {
    ...{ metadata, destination, bucketId: 'b', owner: 'me', name: 'copy', rules: [] },
    contentOf: () => Promise.reject(new Error('a marker has no content')),
    memory: new FairSemaphore({ permits: 1 }),
    recoveryPoint: () => ({}),
    signal: new AbortController().signal,
  };
  return { context, seen };
}

const taskOf = (sequence: number): CopyTask =>
  ({ key: 'k', versionId: String(sequence), sequence }) as CopyTask;

describe('R-24: the search for the newest copy of a key has a limit', () => {
  it('and a version below it fails, because it could hide a newer copy', async () => {
    const { context, seen } = history('PENDING');
    const outcome = await copyVersion(context, taskOf(1));
    expect(outcome).toEqual({ kind: 'failed', reason: 'SrcTooManyVersions' });
    expect(seen.copies).toBe(0);
    expect(seen.requests).toBeLessThan(50);
  });

  it('and continues in the next attempt for a version that was deleted', async () => {
    const { context, seen } = history('COMPLETED');
    const task = taskOf(VERSIONS + 1);
    await expect(copyVersion(context, task)).rejects.toMatchObject({ scope: 'temporary' });
    expect(await copyVersion(context, task)).toEqual({ kind: 'none' });
    expect(seen.states).toEqual([['1', 'PENDING']]);
  });
});
