import { crashes, unit } from './mutant';
import type { Mutant } from './mutant';

const CURATOR = 'packages/curator/src';
const STATE_MACHINE = 'packages/catalog/src';
const DATA_PATH = 'packages/cluster-client/src/data-path';

/** Faults in placement, the data path, blob records, repair and garbage collection. */
export const DATA_PATH_MUTANTS: readonly Mutant[] = [
  {
    name: 'a write whose outcome is unknown is discarded',
    file: 'packages/objects/src/write/store-content.ts',
    find: "      'BUCKET_FENCED',",
    replace: "      'BUCKET_FENCED',\n      'OUTCOME_UNKNOWN',",
    by: [crashes('put-replicated')],
  },
  {
    name: 'a retry in another group reuses the id (seaweedfs 6445)',
    file: `${DATA_PATH}/write/buffered-write.ts`,
    find: '  const blobId = nextBlobId(context, indexSlot);',
    replace:
      '  const known = body as { blobId?: string };\n' +
      '  const blobId = (known.blobId ??= nextBlobId(context, indexSlot));',
    by: [unit('cluster-client/test/data-path'), crashes('put-buffered')],
  },
  {
    name: 'a write is acknowledged with k shards',
    file: `${DATA_PATH}/write/stripe-writer.ts`,
    find: 'cancelWait === null && isZoneSafe(map, group, acked)',
    replace: 'cancelWait === null && acked.size >= group.profile.k',
    by: [unit('cluster-client/test/data-path')],
  },
  {
    name: 'a write goes on below what a zone loss needs (rustfs 1533)',
    file: `${DATA_PATH}/write/stripe-writer.ts`,
    find: 'this.#canBeSafe = isZoneSafe(map, group, this.#writers.keys());',
    replace: 'this.#canBeSafe = this.#writers.size >= group.profile.k && map.nodes.size > 0;',
    by: [unit('cluster-client/test/data-path')],
  },
  {
    name: 'shards that failed are not named (rustfs 829)',
    file: `${DATA_PATH}/write/write-object.ts`,
    find: '      missing: isComplete ? [] :',
    replace: '      missing: isComplete || missing.length > 0 ? [] :',
    by: [unit('cluster-client/test/data-path')],
  },
  {
    name: 'a failed write keeps its memory',
    file: `${DATA_PATH}/write/buffered-write.ts`,
    find: '    buffer.free();',
    replace: '    if (context.view.ageMs() > 1e9) buffer.free();',
    by: [unit('cluster-client/test/data-path'), crashes('put-replicated')],
  },
  {
    name: 'a zone may hold one shard too many (seaweedfs 1590)',
    file: 'packages/placement/src/zone-condition.ts',
    find: '    if (count > profile.m &&',
    replace: '    if (count > profile.m + 1 &&',
    by: [unit('placement/test')],
  },
  {
    name: 'two shards may share a disk',
    file: 'packages/placement/src/zone-condition.ts',
    find: "    if (seen.has(diskId)) return { kind: 'repeated-disk', diskId };",
    replace: '',
    by: [unit('placement/test')],
  },
  {
    name: 'a disk that is out is read first',
    file: 'packages/placement/src/choose-readers.ts',
    find: '    const isDown = !isDiskReadable(map, diskId);',
    replace: '    const isDown = false;',
    by: [unit('placement/test')],
  },
  {
    name: 'garbage is deleted without a re-check (minio 20277)',
    file: `${CURATOR}/garbage/collect-garbage.ts`,
    find: '    if (!isUnreferenced(resolved, entry.blob.blobId)) {',
    replace: '    if (resolved.size > 1_000_000) {',
    by: [unit('curator/test')],
  },
  {
    name: 'garbage is deleted under the readers',
    file: `${CURATOR}/garbage/garbage-ages.ts`,
    find: 'ageMs < context.settings.garbageGraceMs',
    replace: 'ageMs < 0',
    by: [unit('curator/test')],
  },
  {
    name: 'garbage is forgotten before every disk has responded',
    file: `${CURATOR}/garbage/collect-garbage.ts`,
    find: "  return results.every(({ status }) => status === 'fulfilled');",
    replace: "  return results.some(({ status }) => status === 'fulfilled');",
    by: [unit('curator/test')],
  },
  {
    name: 'a young blob is an orphan (PUT against collector)',
    file: `${CURATOR}/garbage/collect-orphans.ts`,
    find: '({ blob }) => context.trustedNowMs() - createdMsOfBlob(blob.blobId) > ageMinMs,',
    replace:
      '({ blob }) => context.trustedNowMs() - createdMsOfBlob(blob.blobId) > ageMinMs - 1e12,',
    by: [unit('curator/test')],
  },
  {
    name: 'an orphan is deleted on the word of one replica',
    file: `${CURATOR}/garbage/collect-orphans.ts`,
    find: '.size > nodeCount / 2;',
    replace: '.size > 0;',
    by: [unit('curator/test')],
  },
  {
    name: 'a truncated response reads as unreferenced (unknown is absent)',
    file: 'packages/cluster-client/src/buckets/blob-references.ts',
    find: '        if (response !== undefined) resolved.set(blobId, response);',
    replace: '        resolved.set(blobId, response ?? null);',
    by: [unit('curator/test')],
  },
  {
    name: 'a re-striped blob loses its source before the commit (seaweedfs 9490)',
    file: 'packages/curator/src/shards/move-blob.ts',
    find: '  const args = { oldBlobId: old.blobId, blob, missing: [], mapVersion };',
    replace:
      '  await deleteEverywhere(context, oldGroup, old.blobId);\n' +
      '  const args = { oldBlobId: old.blobId, blob, missing: [], mapVersion };',
    by: [crashes('restripe')],
  },
  {
    name: 'a re-striped copy is deleted when the outcome is unknown',
    file: 'packages/curator/src/shards/move-blob.ts',
    find: "  const { isReplaced } = await context.metadata.index(indexGroup, 'ReplaceBlob', args, options);",
    replace:
      "  const { isReplaced } = await context.metadata\n    .index(indexGroup, 'ReplaceBlob', args, options)\n" +
      '    .catch(async (error: unknown) => {\n' +
      '      await deleteEverywhere(context, group, blob.blobId);\n      throw error;\n    });',
    by: [crashes('restripe')],
  },
  {
    name: 'a repair is acknowledged when some shards are proven (rustfs 5869)',
    file: `${CURATOR}/repair/repair-outbox.ts`,
    find: 'entry.shardIndexes.every((index) => proven.has(index))',
    replace: 'entry.shardIndexes.some((index) => proven.has(index))',
    by: [unit('curator/test')],
  },
  {
    name: 'a rebuilt shard counts without verification',
    file: 'packages/curator/src/shards/rebuild-shards.ts',
    find: "    if ((await verdictOf(context, address)) !== 'intact') continue;",
    replace: '',
    by: [unit('curator/test')],
  },
  {
    name: 'a slot flips before every shard is there',
    file: `${CURATOR}/moves/backfill.ts`,
    find: '  if (unverified > 0 || context',
    replace: '  if (unverified > 1_000_000 || context',
    by: [unit('curator/test')],
  },
  {
    name: 'missing shards are sought on the first slot only (rustfs 5869)',
    file: `${CURATOR}/repair/find-missing-shards.ts`,
    find: 'slots.some((slot) => !present.has(slot))',
    replace: 'slots.slice(0, 1).some((slot) => !present.has(slot))',
    by: [unit('curator/test')],
  },
  {
    name: 'an old blob may be committed (the collector has been there)',
    file: `${STATE_MACHINE}/index-group/blob-references.ts`,
    find: '      if (createdMsOfBlob(blobId) < blobFenceMs) {',
    replace: '      if (createdMsOfBlob(blobId) + 1e12 < blobFenceMs) {',
    by: [unit('catalog/test'), crashes('slow-put-and-collectors')],
  },
  {
    name: 'what is overwritten is not garbage (a leak)',
    file: `${STATE_MACHINE}/index-group/blob-references.ts`,
    find: '      this.#records.delete(blobKey(blob.blobId));\n      this.#outbox.addGarbage(blob, nowMs);',
    replace: '      this.#records.delete(blobKey(blob.blobId));',
    by: [unit('catalog/test'), crashes('overwrite')],
  },
  {
    name: 'a copy that lost the race stays (a leak)',
    file: `${STATE_MACHINE}/index-group/commands/replace-blob.ts`,
    find: '    state.blobs.abandon([blob], nowMs);',
    replace: '',
    by: [unit('catalog/test'), crashes('restripe-and-delete')],
  },
  {
    name: 'the parts of a completed upload are garbage (ceph 38228)',
    file: `${STATE_MACHINE}/index-group/commands/complete-upload.ts`,
    find: '    if (!chosenNumbers.has(part.partNumber)) state',
    replace: '    if (chosenNumbers.size > 0) state',
    by: [unit('catalog/test'), crashes('complete')],
  },
  {
    name: 'an abort finds the parts of a completed upload (ceph 60771)',
    file: `${STATE_MACHINE}/index-group/commands/complete-upload.ts`,
    find: 'const stored = state.uploads.end(at, upload, result, context.nowMs);',
    replace: 'const stored = chosen;',
    by: [unit('catalog/test'), crashes('complete-and-abort')],
  },
  {
    name: 'a completion that is repeated is executed again (minio 17858)',
    file: `${STATE_MACHINE}/index-group/commands/complete-upload.ts`,
    find: '  if (earlier?.result != null) return earlier.result;',
    replace: '',
    by: [unit('catalog/test')],
  },
  {
    name: 'a replaced part stays (minio 15976)',
    file: `${STATE_MACHINE}/index-group/commands/upload-commands.ts`,
    find: '    if (replaced !== null) state.blobs.release(replaced.blobs, nowMs);',
    replace: '',
    by: [unit('catalog/test'), crashes('replace-part')],
  },
  {
    name: 'acknowledging a repair forgets what was reported meanwhile',
    file: `${STATE_MACHINE}/index-group/outbox.ts`,
    find: '      this.acknowledge(pendingId);\n    }\n    const sorted',
    replace: '      return;\n    }\n    const sorted',
    by: [unit('catalog/test')],
  },
];
