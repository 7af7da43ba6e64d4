import { seededRandom, silentLogger, StoreError } from '@azimuth/common';
import type { DiskEntry, StorageNodeEntry } from '@azimuth/placement';
import type {
  BucketRecord,
  ClusterMapDelta,
  ClusterMapDocument,
  WatchResult,
} from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import type { WatchingMetadataClient } from '../src/metadata/session-metadata-client';
import type { WatchRequest } from '../src/metadata/shared-watch';
import { createClusterView } from '../src/view/watched-cluster-view';

const EMPTY = {
  ...{ nodes: [], disks: [], groups: [], buckets: [], documents: [], intents: [] },
  ...{ metadataNodes: [], regionState: null },
};
const NOTHING_REMOVED = {
  ...{ removedGroups: [], removedBuckets: [], removedIdentities: [], removedDocuments: [] },
  ...{ removedIntents: [], removedNodes: [], removedDisks: [] },
};
const KEY = { kind: 'token-key', name: 'k' } as const;
const RECORD = { keyId: 'k', sealedSecret: 's', createdMs: 1 };

function full(version: number, changes: Partial<ClusterMapDocument> = {}): WatchResult {
  const settings = { region: 'r' } as ClusterMapDocument['settings'];
  const map = { ...EMPTY, settings, identities: [], identityRevision: 0, ...changes };
  return { kind: 'full', version, map };
}

function delta(version: number, changes: Partial<ClusterMapDelta> = {}): WatchResult {
  const map = { ...EMPTY, ...NOTHING_REMOVED, identities: [], identityRevision: 0, ...changes };
  return { kind: 'delta', version, map };
}

/** Creates a view and records its polls, to which the test responds. */
function begin(withIdentities?: boolean) {
  const clock = new VirtualClock();
  const asked: WatchRequest[] = [];
  const waiting: ((result: WatchResult | Error) => void)[] = [];
  const metadata = {
    watch: (request: WatchRequest) => {
      asked.push(request);
      return new Promise<WatchResult>((resolve, reject) => {
        waiting.push((result) => {
          if (result instanceof Error) reject(result);
          else resolve(result);
        });
      });
    },
  } as unknown as WatchingMetadataClient;
  const options = { metadata, clock, random: seededRandom(1), logger: silentLogger };
  const view = createClusterView({
    ...options,
    ...(withIdentities === undefined ? {} : { withIdentities }),
  });
  const response = async (result: WatchResult | Error, waitMs = 1_000): Promise<void> => {
    waiting.shift()?.(result);
    await clock.runUntil(clock.monotonicMs() + waitMs);
  };
  return { view, asked, response };
}

describe('the watched view', () => {
  it('asks for identities only where it is told to', () => {
    expect(begin().asked).toEqual([{ since: 0, waitMs: 0, withIdentities: false }]);
    expect(begin(true).asked).toEqual([{ since: 0, waitMs: 0, withIdentities: true }]);
  });

  it('is as old as the confirmation of its last response, and waits only while it is fresh', async () => {
    const { view, asked, response } = begin();
    await response(full(5), 2_000);
    await response({ kind: 'unchanged', version: 5, waitedMs: 1_900, isQuiet: true }, 3_000);
    expect([view.ageMs(), view.isQuiesced]).toEqual([3_100, true]);
    await response({ kind: 'unchanged', version: 5, waitedMs: 2_000 }, 0);
    expect([view.ageMs(), view.isQuiesced]).toEqual([1_000, false]);
    expect(asked.map(({ waitMs }) => waitMs)).toEqual([0, 2_000, 2_000, 0]);
  });

  it('asks from what it has taken on: so the leader knows what is in force', async () => {
    const { asked, response } = begin(true);
    await response(full(5));
    await response({ kind: 'unchanged', version: 5 });
    await response(delta(8));
    await response(new StoreError('UNAVAILABLE'));
    expect(asked.map(({ since }) => since)).toEqual([0, 5, 5, 8, 8]);
  });

  it('names the buckets that have changed since a version, unless it got a whole map', async () => {
    const { view, response } = begin();
    const buckets = [{ name: 'photos' } as BucketRecord];
    await response(full(5));
    await response(delta(8, { buckets }));
    await response(delta(9, { removedBuckets: ['videos'] }));
    const since = (version: number) => {
      const names = view.changedBuckets(version);
      return names && [...names].sort();
    };
    expect([4, 5, 8, 9].map(since)).toEqual([null, ['photos', 'videos'], ['videos'], []]);
    await response(full(9));
    expect(since(9)).toBeNull();
  });

  it('takes new settings from a delta, after which any bucket counts as changed', async () => {
    const { view, response } = begin();
    await response(full(5));
    const settings = { ...view.map().settings, indexGroups: 2 };
    await response(delta(8, { settings }));
    await response(delta(9));
    expect(view.map().settings).toBe(settings);
    expect([view.changedBuckets(5), view.changedBuckets(8)]).toEqual([null, []]);
  });

  it('suspects a disk until its node has restarted', async () => {
    const { view, response } = begin();
    const nodes = (incarnation: string) => [{ nodeId: 'n', incarnation } as StorageNodeEntry];
    await response(
      full(1, { nodes: nodes('i1'), disks: [{ diskId: 'd', nodeId: 'n' } as DiskEntry] }),
    );
    view.reportDiskFailure('d');
    await response(delta(2, { nodes: nodes('i1') }), 10);
    expect(view.isSuspect('d')).toBe(true);
    await response(delta(3, { nodes: nodes('i2') }), 10);
    expect(view.isSuspect('d')).toBe(false);
  });

  it('holds identities as of the last response', async () => {
    const { view, response } = begin(true);
    expect(view.identities().revision).toBe(0);
    await response(full(5, { identities: [{ ...KEY, record: RECORD }], identityRevision: 3 }));
    const before = view.identities();
    expect([before.revision, before.get('token-key', 'k')]).toEqual([3, RECORD]);
    await response(delta(6, { identityRevision: 3 }));
    expect(view.identities()).toBe(before);
    await response(delta(8, { removedIdentities: [KEY], identityRevision: 8 }));
    expect(view.identities().revision).toBe(8);
    expect(view.identities().get('token-key', 'k')).toBeNull();
    await response(full(9, { identityRevision: 0 }));
    expect(view.identities().revision).toBe(0);
    expect(before.get('token-key', 'k')).toEqual(RECORD);
    view.close();
  });
});
