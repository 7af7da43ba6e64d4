import type { BucketRecord, IndexQueries, UploadRecord } from '@azimuth/records';
import { KEY_BYTES_MAX } from '@azimuth/s3-protocol';

import { inEachGroup } from '../bucket-access';
import { commonPrefixOf } from '../listing';
import { mergePages } from '../object/list/list-page';
import type { ListedPage } from '../object/list/list-page';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';

/** Uploads per query with a delimiter. Small, as many often collapse into one common prefix. */
const ROLL_UP_PAGE_LENGTH = 50;

export interface UploadPosition {
  readonly key: string;
  /** Null for the position after every upload of the key. */
  readonly uploadId: string | null;
}

export interface UploadQuery {
  readonly prefix: string;
  readonly delimiter: string;
  readonly after: UploadPosition | null;
  readonly limit: number;
}

export interface UploadPage {
  readonly uploads: readonly UploadRecord[];
  readonly commonPrefixes: readonly string[];
  /** The page's last upload or common prefix (which has no upload id). Null on the last page. */
  readonly next: UploadPosition | null;
}

/**
 * Reads one page of uploads, sorted by key and then by initiation time (M-9). Uploads with a common
 * prefix are rolled up into one entry, and a new query skips the rest of that prefix.
 */
export async function uploadPage(
  bucket: BucketRecord,
  { prefix, delimiter, limit, ...start }: UploadQuery,
  request: S3Request,
  context: OperationContext,
): Promise<UploadPage> {
  const uploads: UploadRecord[] = [];
  const commonPrefixes: string[] = [];
  let last: UploadPosition | null = null;
  let after = skipRolledUp(start.after, prefix, delimiter);
  if (limit === 0) return { uploads, commonPrefixes, next: null };

  for (;;) {
    const pageLength = delimiter === '' ? limit : Math.min(limit, ROLL_UP_PAGE_LENGTH);
    const query = { bucketId: bucket.bucketId, prefix, after, limit: pageLength };
    const merged = await mergedUploads(query, request, context);
    let isSkipping = false;
    for (const upload of merged.entries) {
      if (uploads.length + commonPrefixes.length === limit) {
        return { uploads, commonPrefixes, next: last };
      }
      const rolledUp = commonPrefixOf(upload.key, prefix, delimiter);
      if (rolledUp === null) {
        uploads.push(upload);
        last = { key: upload.key, uploadId: upload.uploadId };
        after = last;
      } else {
        commonPrefixes.push(rolledUp);
        last = { key: rolledUp, uploadId: null };
        after = { key: endOfPrefix(rolledUp), uploadId: null };
        isSkipping = true;
        break;
      }
    }
    if (isSkipping) continue;
    if (merged.next === null) return { uploads, commonPrefixes, next: null };
    // A short batch that is not the last has hit a byte limit. End the page, to bound memory.
    if (merged.entries.length < pageLength) return { uploads, commonPrefixes, next: last };
  }
}

/** Advances a marker past its common prefix, which an earlier page has returned (K-3). */
function skipRolledUp(
  after: UploadPosition | null,
  prefix: string,
  delimiter: string,
): UploadPosition | null {
  const rolledUp = after === null ? null : commonPrefixOf(after.key, prefix, delimiter);
  return rolledUp === null ? after : { key: endOfPrefix(rolledUp), uploadId: null };
}

/** Returns an upper bound for all keys with `prefix`. U+10FFFF is the highest code point. */
function endOfPrefix(prefix: string): string {
  return prefix + '\u{10ffff}'.repeat(KEY_BYTES_MAX / 4);
}

async function mergedUploads(
  args: IndexQueries['ListUploads']['args'],
  { signal }: S3Request,
  context: OperationContext,
): Promise<ListedPage<UploadRecord, string>> {
  const pages = await inEachGroup(context, async (group) => {
    const page = await context.metadata.queryIndex(group, 'ListUploads', args, { signal });
    const last = page.uploads.at(-1);
    const next = last === undefined ? null : { key: last.key, isPrefix: false };
    return { entries: page.uploads, commonPrefixes: [], isTruncated: page.isTruncated, next };
  });
  return mergePages(pages, args.limit, (key) => key);
}
