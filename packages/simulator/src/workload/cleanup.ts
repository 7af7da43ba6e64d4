/** Deletes objects permanently: during a simulation to bound its size, and at its end. */
import { groupBy, inBatches, seededRandom } from '@azimuth/common';
import { elementsOf, textOf } from '@azimuth/s3-protocol';

import type { Run } from '../action';
import type { BucketModel } from '../model/bucket-model';
import { Client } from './client';
import { list } from './reads';
import { changeVersion, deleteObjects } from './writes';

const LIVE_KEYS_MAX = 300;
const TRIMMED_KEYS_MAX = 20;
/** How long a key must be idle before it is purged, so that no write in flight revives it. */
const IDLE_MS_MIN = 180_000;
const BATCH_KEYS_MAX = 50;

/** Deletes all versions and uploads of a bucket. Returns false when some may be left. */
export function emptyBucket(run: Run, bucket: BucketModel): Promise<boolean> {
  return purge(new Client(run, seededRandom(0), 'probing'), bucket, '');
}

/** Purges keys when a bucket has too many. It picks at random, so that some keys live long. */
export async function trimBucket(client: Client, bucket: BucketModel): Promise<void> {
  const { liveKeys, mirror } = bucket;
  for (let count = 0; count < TRIMMED_KEYS_MAX; count += 1) {
    if (liveKeys.size <= LIVE_KEYS_MAX || client.run.ending.aborted || client.lastFailure) return;
    const key = client.pick([...liveKeys].slice(0, LIVE_KEYS_MAX / 2));
    const idleSinceMs = client.model.now() - IDLE_MS_MIN;
    if ([...key.history.mutations].some(({ fromMs }) => fromMs > idleSinceMs)) continue;
    for (const each of [key, mirror?.keys.get(key.name) ?? key]) each.isRetired = true;
    if (!(await purge(client, bucket, key.name))) continue;
    bucket.markPurged(key);
    if (mirror?.home.mode === 'active') await purge(client, mirror, key.name);
  }
}

/** Deletes all versions and uploads below a prefix. Returns true when a listing confirms it. */
export async function purge(client: Client, bucket: BucketModel, prefix: string): Promise<boolean> {
  if (!(await abortUploads(client, bucket, prefix))) return false;
  const entries = await list(client, bucket, { prefix });
  if (entries === null) return false;
  // Delete a key's versions in separate requests: concurrency slows the linearizability check.
  const stacks = [...groupBy(entries, ({ key }) => key).values()];
  while (stacks.some(({ length }) => length > 0)) {
    const layer = stacks.flatMap((stack) => stack.pop() ?? []);
    for (const batch of inBatches(layer, BATCH_KEYS_MAX)) {
      const isDeleted = await deleteObjects(client, bucket, batch);
      if (!isDeleted && !bucket.hasObjectLock) return false;
    }
  }
  const left = await list(client, bucket, { prefix });
  for (const { key: name, versionId: id, isDeleteMarker } of left ?? []) {
    if (!bucket.hasObjectLock || isDeleteMarker) continue;
    // Release legal holds, so that the next purge can delete these versions.
    await changeVersion(client, bucket.keyNamed(name), { kind: 'hold', id, isOn: false });
  }
  return left?.length === 0;
}

async function abortUploads(client: Client, bucket: BucketModel, prefix: string): Promise<boolean> {
  const listed = await client.send({ method: 'GET', bucket, query: { uploads: '', prefix } });
  if (listed === null) return false;
  const document = listed.body.toString();
  for (const { content } of elementsOf(document, 'Upload')) {
    const key = textOf(content, 'Key').replaceAll('&amp;', '&');
    const query = { uploadId: textOf(content, 'UploadId') };
    const expected = ['NoSuchUpload'];
    if (!(await client.send({ method: 'DELETE', bucket, key, query, expected }))) return false;
  }
  return textOf(document, 'IsTruncated') !== 'true';
}
