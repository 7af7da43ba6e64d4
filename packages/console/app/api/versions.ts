/**
 * Changes to the versions of a key. Unless versioning is enabled, each write replaces the version
 * with the id `null`. So that id may name something newer than the page shows.
 */
import { parseXml, Refusal } from './call';
import { copyObject, listPage, readSetting, s3 } from './s3';
import type { Entry } from './s3';
import { textAt } from './xml';

/** Lists up to 1,000 versions of a key, newest first. */
async function versionsOf(bucket: string, key: string): Promise<Entry[]> {
  const listing = { bucket, prefix: key, hasFolders: false, hasVersions: true, limit: 1_000 };
  return (await listPage(listing, {})).entries.filter((entry) => entry.key === key);
}

function changed(): Refusal {
  return new Refusal('Changed', 'The object has changed meanwhile.', 'Look at its versions again.');
}

/** Removes the delete markers above the last version. It never deletes data. */
export async function undelete(bucket: string, key: string): Promise<void> {
  const versions = await versionsOf(bucket, key);
  const last = versions.find(({ kind }) => kind === 'object');
  if (last === undefined) throw new Refusal('NoVersion', 'No version of this object is left.');
  if (last.isLatest) throw changed();
  const markers = versions.slice(0, versions.indexOf(last));
  if (markers.some(({ versionId }) => versionId === 'null'))
    await copyObject(bucket, last, { bucket, key }, false);
  else for (const { versionId } of markers) await s3('DELETE', { bucket, key, versionId });
}

export async function makeCurrent(bucket: string, version: Entry): Promise<void> {
  const versioning = parseXml((await readSetting({ bucket }, 'versioning')) ?? '');
  if (textAt(versioning, 'Status') !== 'Enabled')
    throw new Refusal(
      'Suspended',
      'This would replace a version permanently.',
      'Enable versioning first.',
    );
  await copyObject(bucket, version, { bucket, key: version.key }, true);
}

export async function deleteVersion(bucket: string, version: Entry): Promise<void> {
  const { kind, key, versionId, etag, modifiedMs } = version;
  if (versionId === 'null') {
    const now = (await versionsOf(bucket, key)).find((each) => each.versionId === versionId);
    if (now?.kind !== kind || now.etag !== etag || now.modifiedMs !== modifiedMs) throw changed();
  }
  await s3('DELETE', { bucket, key, versionId });
}
