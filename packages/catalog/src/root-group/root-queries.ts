import { StoreError } from '@azimuth/common';
import { SCANS_PER_QUERY_MAX } from '@azimuth/records';
import type {
  BucketRecord,
  ClusterMapDelta,
  ClusterMapDocument,
  IdentityKind,
  RootQueries,
  RootQueryName,
  SessionRequest,
  WatchResult,
} from '@azimuth/records';

import { handlerOf } from '../command-context';
import { windowMsIn } from './bucket-commands';
import { listDueChecks } from './group-checks';
import type { RootCommandSet } from './root-commands';
import type { RootState } from './root-state';
import { scanName } from './scan-commands';

type Args<Name extends RootQueryName> = RootQueries[Name]['args'];
type Result<Name extends RootQueryName> = RootQueries[Name]['result'];

type Handlers = {
  readonly [Name in RootQueryName]: (state: RootState, args: Args<Name>) => Result<Name>;
};

const BUCKETS_LIMIT_MAX = 10_000;
const PUBLIC_IDENTITIES: readonly IdentityKind[] = ['account', 'user', 'group', 'role', 'policy'];

const HANDLERS: Handlers = {
  GetBucket: (state, { name }) => state.get('bucket', name),
  ListBuckets: listBuckets,
  ListDeletedBuckets: listDeletedBuckets,
  GetRecoveryWindows: getRecoveryWindows,
  ListIdentities: (state, args) =>
    [...state.all('identity')].filter(
      ({ kind }) => PUBLIC_IDENTITIES.includes(kind) && kind === (args.kind ?? kind),
    ),
  GetDocument: (state, { name }) => state.get('document', name)?.[1] ?? null,
  GetLease: (state, { name }) => state.get('lease', name),
  ListLeases: (state, { prefix }) =>
    [...state.all('lease')].filter(({ name }) => name.startsWith(prefix)),
  GetRepair: (state) => state.get('repair', ''),
  ListDueChecks: listDueChecks,
  GetBucketScans(state, { bucketIds, purpose }) {
    if (bucketIds.length > SCANS_PER_QUERY_MAX)
      throw new StoreError('INVALID_ARGUMENT', { limit: SCANS_PER_QUERY_MAX });
    return bucketIds.map((bucketId) => state.get('scan', scanName({ bucketId, purpose })));
  },
  ListBucketScans: listRunningScans,
};

/** Runs a query on the root group's applied state. @throws StoreError INVALID_ARGUMENT */
export function queryRoot<Name extends RootQueryName>(
  state: RootState,
  name: Name,
  args: Args<Name>,
): Result<Name> {
  return handlerOf(HANDLERS, 'query', name)(state, args);
}

function listBuckets(state: RootState, args: Args<'ListBuckets'>): Result<'ListBuckets'> {
  const { after, prefix, limit, lengthMax = Infinity } = args;
  if (limit < 0 || limit > BUCKETS_LIMIT_MAX) throw new StoreError('INVALID_ARGUMENT', { limit });
  const found: BucketRecord[] = [];
  for (const bucket of state.all('bucket')) {
    const isWanted = bucket.name.startsWith(prefix) && (after === null || bucket.name > after);
    if (isWanted) found.push(bucket);
  }
  // Bucket names are ASCII, where the order of strings is the order of bytes.
  found.sort((a, b) => (a.name < b.name ? -1 : 1));
  const buckets: BucketRecord[] = [];
  let length = 0;
  for (const bucket of found.slice(0, limit)) {
    buckets.push(bucket);
    for (const document of Object.values(bucket.configurations)) length += document.length;
    if (length >= lengthMax) break;
  }
  return { buckets, isTruncated: limit > 0 && found.length > buckets.length };
}

function listDeletedBuckets(
  state: RootState,
  args: Args<'ListDeletedBuckets'>,
): Result<'ListDeletedBuckets'> {
  return [...state.all('deleted')]
    .filter(({ owner }) => owner === (args.owner ?? owner))
    .map(
      ({ name, bucketId, owner, createdMs, deletedMs, deletionMark, windowDays, isStripped }) => ({
        name,
        bucketId,
        owner,
        createdMs,
        deletedMs,
        deletionMark,
        windowDays,
        isStripped,
      }),
    );
}

/** How long each bucket keeps deleted versions, in ms; null during its point-in-time restore. */
function getRecoveryWindows(
  state: RootState,
  { bucketIds }: Args<'GetRecoveryWindows'>,
): Result<'GetRecoveryWindows'> {
  return bucketIds.map((bucketId) => {
    if (state.get('scan', scanName({ bucketId, purpose: 'rewind' }))?.finishedMs === null)
      return null;
    const bucket = state.bucketWithId(bucketId) ?? state.get('deleted', bucketId);
    return bucket === null ? 0 : windowMsIn(state, bucket);
  });
}

function listRunningScans(
  state: RootState,
  { limit, purposes }: Args<'ListBucketScans'>,
): Result<'ListBucketScans'> {
  const counts = new Map<string | undefined, number>();
  return state
    .runningScans()
    .filter(({ purpose }) => purposes?.includes(purpose) !== false)
    .filter(({ bucket }) => {
      const owner = state.get('bucket', bucket)?.owner;
      const count = (counts.get(owner) ?? 0) + 1;
      counts.set(owner, count);
      return count <= limit;
    });
}

export type WatchQuery = Omit<Extract<SessionRequest, { kind: 'watch' }>, 'kind' | 'waitMs'>;

/** Returns the changes that a watcher needs after version `since`. */
export function watchResult(
  commands: RootCommandSet,
  { since, withIdentities, takesSettings = false }: WatchQuery,
): WatchResult {
  const { state, watchLog } = commands;
  const version = state.counters.mapVersion;
  if (since === version) return { kind: 'unchanged', version };
  // Null sends the full map: the watcher has none, is ahead of us, or is too far behind.
  const changed = since === 0 || since > version ? null : watchLog.since(since);
  if (changed === null || (changed.has('settings') && !takesSettings)) {
    return { kind: 'full', version, map: fullDocument(state, withIdentities) };
  }
  return { kind: 'delta', version, map: delta(state, changed, withIdentities) };
}

/** Builds the full cluster map. @throws StoreError INVALID_ARGUMENT before InitializeCluster */
function fullDocument(state: RootState, withIdentities: boolean): ClusterMapDocument {
  const map = state.map();
  return {
    settings: map.settings,
    nodes: [...map.nodes.values()],
    disks: [...map.disks.values()],
    groups: [...map.groups.values()],
    metadataNodes: state.metadataNodes(),
    intents: [...state.all('intent')],
    regionState: state.get('region', ''),
    ...usageField(state),
    buckets: [...state.all('bucket')],
    documents: [...state.all('document')].map(([name, text]) => [name, text]),
    identities: withIdentities ? [...state.all('identity')] : [],
    identityRevision: state.counters.identityRevision,
  };
}

function usageField(state: RootState): Pick<ClusterMapDocument, 'usage'> {
  const usage = state.get('usage', '');
  return usage === null ? {} : { usage };
}

type WatchedKind = 'node' | 'disk' | 'group' | 'intent' | 'bucket' | 'identity' | 'document';

function delta(
  state: RootState,
  changed: ReadonlyMap<string, ReadonlySet<string>>,
  withIdentities: boolean,
): ClusterMapDelta {
  const pick = <Kind extends WatchedKind>(kind: Kind) => {
    const names = [...(changed.get(kind) ?? [])];
    const present = names.map((name) => state.get(kind, name)).filter((each) => each !== null);
    const removed = names.filter((name) => state.get(kind, name) === null);
    return { present, removed };
  };
  const nodes = pick('node');
  const disks = pick('disk');
  const groups = pick('group');
  const intents = pick('intent');
  const buckets = pick('bucket');
  const documents = pick('document');
  const identities = withIdentities ? pick('identity') : { present: [], removed: [] };
  return {
    nodes: nodes.present,
    removedNodes: nodes.removed,
    disks: disks.present,
    removedDisks: disks.removed,
    groups: groups.present,
    removedGroups: groups.removed.map(Number),
    metadataNodes: state.metadataNodes(),
    intents: intents.present,
    removedIntents: intents.removed,
    regionState: state.get('region', ''),
    ...(changed.has('settings') ? { settings: state.map().settings } : {}),
    ...(changed.has('usage') ? usageField(state) : {}),
    buckets: buckets.present,
    removedBuckets: buckets.removed,
    documents: documents.present.map(([name, text]) => [name, text]),
    removedDocuments: documents.removed,
    identities: identities.present,
    removedIdentities: identities.removed.map(identityOf),
    identityRevision: state.counters.identityRevision,
  };
}

function identityOf(recordName: string): ClusterMapDelta['removedIdentities'][number] {
  const slash = recordName.indexOf('/');
  return {
    kind: recordName.slice(0, slash) as IdentityKind,
    name: recordName.slice(slash + 1),
  };
}
