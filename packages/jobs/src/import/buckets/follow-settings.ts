import { hash } from 'node:crypto';

import { changeConfiguration } from '@azimuth/objects';
import type { Caller } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import { EVERYTHING_BLOCKED, S3Error } from '@azimuth/s3-protocol';

import type { BucketWork } from '../import-context';
import { boundedLines } from '../import-documents';
import type { BucketImport, ImportDocuments } from '../import-documents';
import { readSettings } from './source-settings';
import type { SettingName } from './source-settings';

/** Runs an operation of S3 on a bucket, with all its checks. @throws S3Error */
export type Configure = (
  operation: string,
  request: { readonly bucket: BucketRecord; readonly document: string; readonly caller: Caller },
) => Promise<unknown>;

/** Applies bucket settings that changed at the source. Local changes to other settings stay. */
export async function followSettings(
  work: BucketWork,
  documents: ImportDocuments,
  configure: Configure,
): Promise<void> {
  const { bucket, there } = work;
  const { quotaBytes, ...found } = await readSettings(there.source, bucket.name, there.signal);
  const before = (await documents.buckets.read(bucket.name))?.settings ?? [];
  const settings: BucketImport['settings'][number][] = [];
  for (const [name, document] of found.documents) {
    const known = before.find(([each]) => each === name);
    const digest = document === null ? undefined : hash('sha256', document).slice(0, 16);
    const refusal = digest === known?.[1] ? known?.[2] : await put(work, name, document, configure);
    if (digest !== undefined)
      settings.push(refusal === undefined ? [name, digest] : [name, digest, refusal]);
  }
  const keepsMore =
    found.documents.get('BucketVersioning') === null && bucket.versioning !== 'unversioned';
  const notes = boundedLines([
    ...found.notes,
    ...(keepsMore ? ['it has versioning here, but not at the source'] : []),
    ...settings.flatMap(([, , refusal]) => refusal ?? []),
  ]);
  await documents.change(bucket, () => ({ settings, notes, quotaBytes }));
}

/** Sets a bucket setting, or resets it if `document` is null or rejected. Returns any rejection. */
async function put(
  work: BucketWork,
  name: SettingName,
  document: string | null,
  configure: Configure,
): Promise<string | undefined> {
  const { context, caller } = work;
  const bucket = context.view.knownBucket(work.bucket.name) ?? work.bucket;
  if (document === null) {
    // PublicAccessBlock resets to blocking everything. Other settings are deleted, except for
    // versioning and Object Lock, which cannot be turned off.
    if (name === 'PublicAccessBlock')
      await changeConfiguration(bucket, 'public-access-block', EVERYTHING_BLOCKED, context);
    else if (name.startsWith('Bucket') && name !== 'BucketVersioning')
      await configure(`Delete${name.replace('Configuration', '')}`, {
        bucket,
        document: '',
        caller,
      });
    return undefined;
  }
  try {
    await configure(`Put${name}`, { bucket, document, caller });
    return undefined;
  } catch (error) {
    const isRefusal = error instanceof S3Error && (error.status < 500 || error.status === 501);
    if (!isRefusal || error.code === 'OperationAborted') throw error;
    await put(work, name, null, configure);
    return boundedLines([`${name} is left out: ${error.code}: ${error.message}`])[0];
  }
}
