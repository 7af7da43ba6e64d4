import { countOutboxEntries, indexSlotOfKey } from '@azimuth/records';
import type { IndexQueries, IndexQueryName, UploadRecord } from '@azimuth/records';

import { handlerOf } from '../command-context';
import { countScan } from './frozen-scans';
import { getVersionAt, listObjectsAt, planRewind } from './history/history-queries';
import { keyStateOf } from './imports/import-commands';
import { addressOf } from './index-state';
import type { IndexState } from './index-state';
import { idOfEntryKey, outboxRange } from './outbox';
import { listBodyHolders } from './queries/body-holders';
import { copyBacklog } from './queries/copy-backlog';
import { listObjects } from './queries/list-objects';
import { checkPosition, listVersions } from './queries/list-versions';
import { nextOldBodies } from './queries/old-bodies';
import { boundedLimit, PAGE_BYTES_MAX } from './queries/paging';
import { decodeOutboxRecord, decodePartSummary } from './record-codec';
import {
  encodeAddressPrefix,
  keyBytesOf,
  partSuffix,
  pastPrefix,
  recordKey,
  uploadOrderSuffix,
} from './record-keys';
import { slotsOfRequest } from './splits/record-slots';
import type { KeyAddress } from './versions/version-store';

type Args<Name extends IndexQueryName> = IndexQueries[Name]['args'];
type Result<Name extends IndexQueryName> = IndexQueries[Name]['result'];

type Handlers = {
  readonly [Name in IndexQueryName]: (
    state: IndexState,
    args: Args<Name>,
  ) => Result<Name> | Promise<Result<Name>>;
};

const HANDLERS: Handlers = {
  GetVersion: getVersion,
  ListObjects: (state, args) => listObjects(state.records, args),
  async ListVersions(state, args) {
    checkPosition(state, args);
    if (args.scanId === undefined) return listVersions(state.records, args);
    return state.scans.read(args.scanId, (range) => listVersions(state.records, args, range));
  },
  GetKeyStates: (state, { bucketId, keys }) =>
    keys
      .slice(0, boundedLimit(keys.length))
      .map((key) => keyStateOf(state, addressOf({ bucketId, key }))),
  ListImportedKeys: ({ imports }, args) => imports.list(args),
  GetVersionAt: getVersionAt,
  ListObjectsAt: listObjectsAt,
  PlanRewind: planRewind,
  GetForgottenTime: ({ usage }, { bucketId }) => usage.read(bucketId).forgottenMs,
  ListChangeCounts: ({ changes }, args) => changes.list(args),
  ListKeepingBuckets: ({ removed }, { after }) => removed.keepingBuckets(after),
  ListKeptVersions: ({ removed }, { bucketId, untilMs }) => removed.keptUntil(bucketId, untilMs),
  ListKeptOfKey: ({ removed }, args) => removed.keptOfKey(addressOf(args), args.from),
  OpenScan: ({ scans }, { scanId }) => scans.open(scanId),
  CloseScan: ({ scans }, { scanId }) => scans.close(scanId),
  CountScan: ({ scans }, args) => scans.read(args.scanId, (range) => countScan(range, args)),
  GetUsage: (state, { bucketIds, nowMs }) =>
    bucketIds.slice(0, boundedLimit(bucketIds.length)).map((bucketId) => ({
      ...state.usage.metered(bucketId, nowMs),
      metadataBytes: state.metadataBytes(bucketId),
    })),
  GetUpload: (state, args) => state.uploads.find(addressOf(args), args.uploadId),
  GetPart: getPart,
  ListParts: listParts,
  ListUploads: listUploads,
  ResolveBlobs: (state, { blobIds }) => blobIds.map((blobId) => state.blobs.find(blobId)),
  FirstBlobTime: ({ blobs }, { fromMs }) => blobs.firstCreatedMs(fromMs),
  ScanBlobs: ({ blobs }, args) => blobs.scan(args),
  ListBodyHolders: listBodyHolders,
  ListOutbox: listOutbox,
  GetEventLog: ({ events }, { bucketId }) => events.find(bucketId),
  ListEventLogs: ({ events }, { after, limit, ...filter }) =>
    events.summaries(after, boundedLimit(limit), filter),
  ReadEvents: readEvents,
  GetRecoveryPoints: ({ usage }, { bucketId }) => usage.read(bucketId).recoveryPoints,
  GetCopyBacklog: (state, { bucketId }) => copyBacklog(state, bucketId),
  ReadLockTrail: ({ locks }, { position, limit }) => locks.read(position, boundedLimit(limit)),
  ListDueRestores: ({ versions }, { nowMs, limit }) =>
    versions.tiering.dueRestores(nowMs, boundedLimit(limit)),
  NextOldBodies: nextOldBodies,
  HasTieredVersions: ({ versions }, { bucketId }) => versions.tiering.hasTieredVersions(bucketId),
  GetLockEndOfKey: ({ versions }, { keyArn }) => versions.lockedKeys.endMs(keyArn),
  CountVersions: ({ usage }, { bucketId }) => usage.read(bucketId).versions,
  CountOutbox: ({ counters }) => ({
    ...countOutboxEntries((name) => counters[name]),
    missingShards: counters.missingShards,
  }),
};

/**
 * Runs a query on the applied state. Point reads return synchronously, which keeps HEAD cheap.
 *
 * @param split the number of the group's last split that the caller knows, to detect stale routing
 * @throws StoreError INVALID_ARGUMENT, STATE_CORRUPT, WRONG_GROUP
 */
export function queryIndex<Name extends IndexQueryName>(
  state: IndexState,
  name: Name,
  args: Args<Name>,
  split?: number,
): Result<Name> | Promise<Result<Name>> {
  const check = (): void => state.slots.check(() => slotsOfRequest(name, args), split);
  check();
  const result = handlerOf(HANDLERS, 'query', name)(state, args);
  // Check again that this group owns the keys: it may split during a range read.
  return result instanceof Promise ? result.finally(check) : result;
}

async function readEvents(
  { events, slots }: IndexState,
  { bucketId, position, limit }: Args<'ReadEvents'>,
): Promise<Result<'ReadEvents'>> {
  const page = await events.read(bucketId, position, boundedLimit(limit));
  if (slots.split === 0) return page;
  return page.map((event) =>
    slots.owns(indexSlotOfKey(bucketId, event.key)) ? event : { ...event, isMoved: true },
  );
}

function getVersion(state: IndexState, args: Args<'GetVersion'>): Result<'GetVersion'> {
  const at = addressOf(args);
  const version = state.versions.findOrCurrent(at, args.versionId);
  if (version === null) return null;
  const { head } = version;
  const hasBody = args.withBody && !head.isDeleteMarker;
  return { head, body: hasBody ? state.bodies.of(at, head) : null };
}

function getPart({ uploads, versions }: IndexState, args: Args<'GetPart'>): Result<'GetPart'> {
  const { uploadId, partNumber } = args;
  const at = addressOf(args);
  const upload = uploads.find(at, uploadId);
  if (upload !== null)
    return { status: 'open', upload, part: uploads.part(at, uploadId, partNumber) };
  const versionId = versions.idOfUpload(at, uploadId);
  return versionId === null ? null : { status: 'completed', versionId };
}

async function listParts(state: IndexState, args: Args<'ListParts'>): Promise<Result<'ListParts'>> {
  const at = addressOf(args);
  const { uploadId, limit } = args;
  const upload = state.uploads.find(at, uploadId);
  if (upload === null) return null;
  const first = recordKey('p', at.address, partSuffix(uploadId, args.afterPartNumber));
  const last = recordKey('p', at.address, partSuffix(uploadId, 0xffff));
  const keys = { from: pastPrefix(first), to: pastPrefix(last) };
  const page = await state.records.readPage(keys, boundedLimit(limit) + 1);
  return {
    upload,
    parts: page.slice(0, limit).map(([, content]) => decodePartSummary(content)),
    isTruncated: limit > 0 && page.length > limit,
    partsCount: state.uploads.partNumbers(at, uploadId).length,
  };
}

async function listUploads(
  state: IndexState,
  args: Args<'ListUploads'>,
): Promise<Result<'ListUploads'>> {
  const { bucketId, limit } = args;
  const first = recordKey('w', encodeAddressPrefix(bucketId, Buffer.from(args.prefix)));
  const to = pastPrefix(first);
  let from = args.after === null ? first : uploadsAfter(state, bucketId, args.after);
  if (Buffer.compare(from, first) < 0) from = first;
  if (Buffer.compare(from, to) > 0) from = to;
  const range = state.records.range({ from, to });
  try {
    const uploads: UploadRecord[] = [];
    const wanted = boundedLimit(limit) + 1;
    let pageBytes = 0;
    while (uploads.length < wanted) {
      const pairs = await range.next(wanted - uploads.length);
      if (pairs.length === 0) break;
      for (const [key] of pairs) {
        if (pageBytes >= PAGE_BYTES_MAX) return { uploads, isTruncated: true };
        const upload = uploadOfOrderKey(state, bucketId, key);
        if (upload === null) continue;
        uploads.push(upload);
        pageBytes += JSON.stringify(upload).length;
      }
    }
    const isTruncated = limit > 0 && uploads.length > limit;
    return { uploads: uploads.slice(0, limit), isTruncated };
  } finally {
    await range.close();
  }
}

/** Returns the database key at which a ListUploads page starts, given the client's markers. */
function uploadsAfter(
  state: IndexState,
  bucketId: string,
  after: { readonly key: string; readonly uploadId: string | null },
): Buffer {
  const at = addressOf({ bucketId, key: after.key });
  const pastKey = pastPrefix(recordKey('w', at.address));
  if (after.uploadId === null) return pastKey;
  const upload =
    state.uploads.find(at, after.uploadId) ?? state.uploads.tombstone(at, after.uploadId);
  if (upload === null) return pastKey;
  const suffix = uploadOrderSuffix(upload.initiatedMs, after.uploadId);
  return pastPrefix(recordKey('w', at.address, suffix));
}

function uploadOfOrderKey(state: IndexState, bucketId: string, key: Buffer): UploadRecord | null {
  const at: KeyAddress = addressOf({ bucketId, key: keyBytesOf(key).toString('utf8') });
  const uploadId = key.toString('latin1', 1 + at.address.length + 6);
  return state.uploads.find(at, uploadId);
}

async function listOutbox(
  state: IndexState,
  args: Args<'ListOutbox'>,
): Promise<Result<'ListOutbox'>> {
  const limit = boundedLimit(args.limit);
  const page = await state.records.readPage(outboxRange(args.kind, args.afterId), limit + 1);
  const entries = page.slice(0, limit).map(([key, content]) => ({
    id: idOfEntryKey(key),
    kind: args.kind,
    ...decodeOutboxRecord(content),
  }));
  return { entries, isTruncated: page.length > limit };
}
