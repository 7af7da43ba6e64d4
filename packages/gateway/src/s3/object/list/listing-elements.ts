import type { AccountDirectory } from '@azimuth/iam';
import type { ListEntry, ListVersionEntry, Restore } from '@azimuth/records';
import { element, escapeXml, isoDate, optionalElement, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { quoteEtag } from '../../headers/object-headers';
import { accountElement } from '../../owner-element';
import type { WithRestore } from './listed-restores';

type Encode = (key: string) => string;

/**
 * Renders each entry's `<Contents>`, with the owner if `accounts` is given. Uses plain strings,
 * because building a thousand entries from elements takes five times as long.
 */
export function contentsElements(
  entries: readonly WithRestore<ListEntry>[],
  encode: Encode,
  accounts: AccountDirectory | null,
): XmlFragment {
  return joined(
    entries,
    (entry) =>
      `<Contents><Key>${escapeXml(encode(entry.key))}</Key>` +
      `<LastModified>${isoDate(entry.lastModifiedMs)}</LastModified>` +
      `<ETag>&quot;${escapeXml(entry.etag)}&quot;</ETag>` +
      optionalText('ChecksumAlgorithm', entry.checksumAlgorithm) +
      optionalText('ChecksumType', entry.checksumType) +
      `<Size>${entry.sizeBytes}</Size>` +
      (accounts === null ? '' : accountElement('Owner', entry.owner, accounts).xml) +
      (restoreElement(entry.restore)?.xml ?? '') +
      `<StorageClass>${escapeXml(entry.storageClass)}</StorageClass></Contents>`,
  );
}

/**
 * Concatenates the items' XML without keeping an object per item. If many such objects survived a
 * GC, V8 would allocate later ones in the old generation, which delays freeing their strings.
 */
function joined<Item>(items: readonly Item[], xmlOf: (item: Item) => string): XmlFragment {
  return { xml: items.reduce((xml, item) => xml + xmlOf(item), '') };
}

function restoreElement(restore: Restore | undefined): XmlFragment | null {
  if (restore === undefined) return null;
  const isReady = restore.readyMs === null;
  return element('RestoreStatus', [
    textElement('IsRestoreInProgress', !isReady),
    isReady ? textElement('RestoreExpiryDate', isoDate(restore.expiresMs)) : null,
  ]);
}

function optionalText(name: string, value: string | null): string {
  return value === null ? '' : `<${name}>${escapeXml(value)}</${name}>`;
}

/**
 * Renders each entry as `<Version>` or `<DeleteMarker>`, in order (V-14). `describe` returns the
 * version's full attributes if the client is a replicating Azimuth region, or else null.
 */
export function versionElements(
  entries: readonly WithRestore<ListVersionEntry>[],
  encode: Encode,
  accounts: AccountDirectory,
  describe: (entry: ListVersionEntry) => string | null,
): XmlFragment {
  return joined(entries, (entry) => {
    const common = [
      textElement('Key', encode(entry.key)),
      textElement('VersionId', entry.versionId),
      textElement('IsLatest', entry.isLatest),
      textElement('LastModified', isoDate(entry.lastModifiedMs)),
      accountElement('Owner', entry.owner, accounts),
      optionalElement('AzimuthReplica', describe(entry)),
    ];
    if (entry.isDeleteMarker) return element('DeleteMarker', common).xml;
    return element('Version', [
      ...common,
      textElement('ETag', quoteEtag(entry.etag)),
      optionalElement('ChecksumAlgorithm', entry.checksumAlgorithm),
      optionalElement('ChecksumType', entry.checksumType),
      textElement('Size', entry.sizeBytes),
      textElement('StorageClass', entry.storageClass),
      restoreElement(entry.restore),
    ]).xml;
  });
}

export function prefixElements(prefixes: readonly string[], encode: Encode): XmlFragment {
  return joined(
    prefixes,
    (prefix) => element('CommonPrefixes', [textElement('Prefix', encode(prefix))]).xml,
  );
}
