import { queryIndex, queryRoot } from '@azimuth/catalog';
import type { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';

export const BUCKET_ID = '00112233445566778899aabbccddeeff';

/** The queries that clients send to index groups. */
export type SimIndexQuery =
  /** A `versionId` of null asks for the current version. */
  | { readonly kind: 'version'; readonly key: string; readonly versionId: string | null }
  | { readonly kind: 'versions'; readonly prefix: string; readonly limit: number }
  | { readonly kind: 'parts'; readonly key: string; readonly uploadId: string };

/** The queries that clients send to the root group. */
export type SimRootQuery =
  { readonly kind: 'bucket'; readonly name: string } | { readonly kind: 'identities' };

export type SimQuery = SimIndexQuery | SimRootQuery;

/**
 * True for lists. Lists only see written data. Other queries also see data that is being written.
 */
export function isRangeQuery({ kind }: SimQuery): boolean {
  return kind === 'versions' || kind === 'parts';
}

/** The response of a replica, in a form that can be compared. Uses the queries of the service. */
export async function responseTo(
  query: SimQuery,
  commands: IndexCommandSet | RootCommandSet,
): Promise<unknown> {
  if (query.kind === 'bucket' || query.kind === 'identities') {
    return rootResponse(query, commands as RootCommandSet);
  }
  const { state } = commands as IndexCommandSet;
  if (query.kind === 'version') {
    const { key, versionId } = query;
    const args = { bucketId: BUCKET_ID, key, versionId, withBody: true };
    const found = await queryIndex(state, 'GetVersion', args);
    const inline = found?.body?.inline ?? null;
    return {
      head: found?.head ?? null,
      inline: inline === null ? null : Buffer.from(inline).toString(),
      blobs: found?.body?.blobs ?? [],
    };
  }
  if (query.kind === 'versions') {
    const { prefix, limit } = query;
    const list = { bucketId: BUCKET_ID, prefix, delimiter: '', after: null, limit };
    const { entries, isTruncated } = await queryIndex(state, 'ListVersions', list);
    return { entries, isTruncated };
  }
  const { key, uploadId } = query;
  const list = { bucketId: BUCKET_ID, key, uploadId, afterPartNumber: 0, limit: 100 };
  const found = await queryIndex(state, 'ListParts', list);
  if (found === null) return null;
  return found.parts.map(({ partNumber, etag, sizeBytes }) => ({ partNumber, etag, sizeBytes }));
}

function rootResponse(query: SimRootQuery, { state }: RootCommandSet): unknown {
  if (query.kind === 'bucket') return queryRoot(state, 'GetBucket', { name: query.name });
  const names = [...state.all('identity')].map(({ kind, name }) => `${kind}/${name}`).sort();
  return {
    revision: state.counters.identityRevision,
    identities: names.map((name) => state.get('identity', name)),
  };
}
