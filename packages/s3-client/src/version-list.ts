import { elementsOf, textOf, unquoted } from './element-text';
import { encodeValue } from './url-encoding';

/** A version or a delete marker in an answer of ListObjectVersions. */
export interface ListedVersion {
  readonly key: string;
  readonly versionId: string;
  readonly isDeleteMarker: boolean;
  readonly isLatest: boolean;
  readonly sizeBytes: number;
  /** Without quotes. */
  readonly etag: string;
  /** The text of `AzimuthReplica`; empty when it is absent. */
  readonly replica: string;
}

export interface VersionPage {
  readonly versions: readonly ListedVersion[];
  /** Where the next page begins; null for the last one. */
  readonly next: { readonly key: string; readonly versionId: string } | null;
}

/** The canonical query of ListObjectVersions for a page that {@link parseVersionPage} reads. */
export function versionsQuery({
  prefix,
  after,
  limit,
}: {
  readonly prefix: string;
  readonly after: VersionPage['next'];
  readonly limit: number;
}): string {
  const { key = '', versionId = '' } = after ?? {};
  return [
    'encoding-type=url',
    ...(key === '' ? [] : [`key-marker=${encodeValue(key)}`]),
    `max-keys=${limit}`,
    ...(prefix === '' ? [] : [`prefix=${encodeValue(prefix)}`]),
    ...(versionId === '' ? [] : [`version-id-marker=${encodeValue(versionId)}`]),
    'versions=',
  ].join('&');
}

/** Reads an answer of ListObjectVersions. */
export function parseVersionPage(xml: string): VersionPage {
  const versions = elementsOf(xml, 'Version', 'DeleteMarker').map(({ name, content: fields }) => ({
    key: keyOf(fields, 'Key'),
    versionId: textOf(fields, 'VersionId'),
    isDeleteMarker: name === 'DeleteMarker',
    isLatest: textOf(fields, 'IsLatest') === 'true',
    sizeBytes: Number(textOf(fields, 'Size')),
    etag: unquoted(textOf(fields, 'ETag')),
    replica: textOf(fields, 'AzimuthReplica'),
  }));
  if (textOf(xml, 'IsTruncated') !== 'true') return { versions, next: null };
  const next = { key: keyOf(xml, 'NextKeyMarker'), versionId: textOf(xml, 'NextVersionIdMarker') };
  return { versions, next };
}

/** With `encoding-type=url`, a key has no character that XML escapes. */
function keyOf(xml: string, name: string): string {
  return decodeURIComponent(textOf(xml, name).replaceAll('+', ' '));
}
