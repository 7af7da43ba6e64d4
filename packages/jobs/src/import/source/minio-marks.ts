/**
 * Tags and locks from MinIO's listing with metadata. MinIO turns the names of user metadata into
 * element names, so this response need not be well-formed XML, and is searched instead of parsed.
 */
import { unescape } from 'node:querystring';

import { PAGE_ENTRIES_MAX, textOf } from '@azimuth/s3-protocol';
import type { ListedVersion } from '@azimuth/s3-protocol';

import { SourceError } from './source-store';
import type { SourceCall, SourceStore } from './source-store';

/** A listing response may have this many bytes per entry. If larger, we ask for fewer entries. */
export const ENTRY_BYTES = 8 * 1024;
const TAGS_MAX = 10;

export interface MarkedVersion extends ListedVersion {
  /** The version's tags and Object Lock. Null if MinIO's extended listing did not give them. */
  readonly marks?: Marks | null;
}

/** A version's tags and Object Lock from MinIO's listing, the latter as in S3 header values. */
interface Marks {
  readonly tags: string;
  readonly mode: string;
  readonly until: string;
  readonly hold: string;
  readonly hasCustomerKey: boolean;
}

/**
 * Adds tags and locks from MinIO's metadata listing. Tenants can inject XML into that response, so
 * it never decides which versions exist, and is used only for versions that it lists exactly once.
 */
export async function withMarks(
  entries: readonly ListedVersion[],
  source: SourceStore,
  call: SourceCall,
  signal: AbortSignal,
): Promise<readonly MarkedVersion[]> {
  if (entries.length === 0) return entries;
  const found = new Map<string, Marks | null>();
  try {
    const query = { ...call.query, metadata: 'true' };
    const { body } = await source.send({ ...call, query }, signal);
    // Tenants can inject XML into MinIO's response. Split at every start tag instead of parsing, so
    // that injected markup cannot hide a real version.
    const [, ...versions] = body.toString().split('<Version>', PAGE_ENTRIES_MAX + 2);
    for (const fields of versions.length > PAGE_ENTRIES_MAX ? [] : versions) {
      const key = unescape(textOf(fields.slice(0, ENTRY_BYTES), 'Key').replaceAll('+', ' '));
      const id = `${textOf(fields, 'VersionId') || 'null'} ${key}`;
      found.set(id, found.has(id) ? null : marksIn(fields));
    }
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
  }
  const marked = (entry: ListedVersion): MarkedVersion =>
    entry.isDeleteMarker
      ? entry
      : { ...entry, marks: found.get(`${entry.versionId} ${entry.key}`) ?? null };
  return entries.map(marked);
}

function marksIn(rest: string): Marks | null {
  const [fields = '', after] = rest.slice(0, ENTRY_BYTES).split('</Version>', 2);
  const tags = textOf(fields, 'UserTags').split(/&(?:amp;)?/, TAGS_MAX + 1);
  if (after === undefined || tags.length > TAGS_MAX) return null;
  const metadata = textOf(fields, 'UserMetadata').toLowerCase();
  const lock = (name: string) => textOf(metadata, `x-amz-object-lock-${name}`).toUpperCase();
  return {
    tags: tags.join('&'),
    mode: lock('mode'),
    until: lock('retain-until-date'),
    hold: lock('legal-hold'),
    hasCustomerKey: metadata.includes('<x-amz-server-side-encryption-customer-algorithm>'),
  };
}
