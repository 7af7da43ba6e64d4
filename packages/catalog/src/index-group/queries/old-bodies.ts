import type { IndexQueries } from '@azimuth/records';

import type { IndexState } from '../index-state';
import { decodeBody } from '../record-codec';
import { BUCKET_ID_BYTES, keyBytesOf, sequenceOf } from '../record-keys';

type Query = IndexQueries['NextOldBodies'];

/** Returns the next page of object bodies that are stored inline in the metadata, oldest first. */
export function nextOldBodies({ records }: IndexState, args: Query['args']): Query['result'] {
  const pairs = records.nextOldBodies(args);
  const bodies = (pairs ?? []).flatMap(([key, content]) => {
    const { inline } = decodeBody(content);
    if (inline === null || inline.length === 0) return [];
    const bucketId = key.toString('hex', 1, 1 + BUCKET_ID_BYTES);
    return { bucketId, key: keyBytesOf(key).toString(), sequence: sequenceOf(key), inline };
  });
  return { bodies, isAtEnd: pairs === null };
}
