import { isSameVersion } from '../keys/plan-key';
import { SourceError } from '../source/source-store';
import { headVersion } from '../source/source-version';
import { keysHere } from './bucket-pass';
import type { Opening } from './open-buckets';

const SAMPLES_PER_BUCKET = 10;
const SAMPLES_MAX = 100;

/**
 * Checks that the source has at least one of a sample of imported versions. If not, it is another
 * store, and mirroring it would delete the imported data.
 */
export async function isSameSource(opening: Opening): Promise<boolean> {
  const { documents, source, signal } = opening;
  let samples = 0;
  for (const [name, { bucketId }] of documents.buckets.all()) {
    const there = { source, name, signal, hasObjectLock: false, region: '' };
    const enough = samples + SAMPLES_PER_BUCKET;
    for await (const [key, heads] of keysHere(opening, bucketId, null, { signal })) {
      const head = heads.find(({ isImported, isDeleteMarker }) => isImported && !isDeleteMarker);
      if (head === undefined) continue;
      const id = head.versionId === 'null' ? null : head.versionId;
      const found = await headVersion(there, key, id).catch(unlessRefused);
      if (found !== null && isSameVersion(found.entry, head)) return true;
      if ((samples += 1) === SAMPLES_MAX) return false;
      if (samples === enough) break;
    }
  }
  return samples === 0;
}

/** Maps 400 and 404 to null: stores return either for a HEAD in a missing bucket. */
function unlessRefused(error: unknown): null {
  if (error instanceof SourceError && [400, 404].includes(error.status)) return null;
  throw error;
}
