import { rewriteBody } from '@azimuth/cluster-client';
import type { Wrapping } from '@azimuth/cluster-client';
import { hasCode, mapLimited, required, StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { indexGroupOfKey, usesKms } from '@azimuth/records';
import type {
  BucketRecord,
  BucketScan,
  EncryptionProgress,
  IndexCommands,
  IndexQueries,
  VersionHead,
} from '@azimuth/records';
import type { ScanJob } from '@azimuth/runtime';
import { bucketKeysOf, lifecycleStamp } from '@azimuth/s3-protocol';

import type { CuratorContext } from '../curator-context';
import { placementOf } from '../lifecycle/transition-copy';
import { bucketOf } from './read-buckets';

const VERSIONS_IN_PARALLEL = 4;
const ATTEMPTS_MAX = 3;

type Found = NonNullable<IndexQueries['GetVersion']['result']>;
type Change = Pick<IndexCommands['SetEncryption']['args'], 'encryption' | 'data'>;

interface Conversion {
  /** Runs before the scan's first batch, and again if that batch is retried. */
  begin?(context: CuratorContext, bucket: BucketRecord, scan: BucketScan): Promise<void>;
  concerns(head: VersionHead, bucket: BucketRecord): boolean;
  change(context: CuratorContext, bucket: BucketRecord, version: Found): Promise<Change>;
}

/**
 * Background jobs over a bucket's versions. `encrypt` rewrites plaintext versions with SSE-S3.
 * `rewrap` retires the bucket keys and rewraps each data key with the newest key; it reads no body.
 */
export const ENCRYPTION_JOBS = {
  encrypt: jobOf({
    concerns: (head) => !head.isDeleteMarker && head.encryption === undefined,
    change: encrypt,
  }),
  rewrap: jobOf({
    begin: ({ keys }, bucket, { startedMs }) => keys.bucketKeys.retire(bucket, startedMs),
    concerns: ({ encryption }, bucket) =>
      encryption?.bucketKey === undefined
        ? usesKms(encryption?.mode)
        : bucketKeysOf(bucket)[encryption.bucketKey]?.retiredMs !== undefined,
    change: rewrap,
  }),
};

function jobOf(conversion: Conversion): ScanJob<'encrypt' | 'rewrap', CuratorContext> {
  return {
    async add(result, { versions }, context, scan) {
      if (result === null) await conversion.begin?.(context, await bucketOf(context, scan), scan);
      const bucket = await bucketOf(context, scan);
      const progress: { -readonly [Field in keyof EncryptionProgress]: EncryptionProgress[Field] } =
        {
          seen: 0,
          changed: 0,
          failed: 0,
          ...result,
        };
      const heads = versions
        .map(({ head }) => required(head, 'head'))
        .filter((head) => conversion.concerns(head, bucket));
      await mapLimited(heads, VERSIONS_IN_PARALLEL, async (head) => {
        try {
          if (
            await context.throttle.run(
              () => convert(context, bucket, head, conversion),
              context.signal,
            )
          )
            progress.changed += 1;
        } catch (error) {
          // Count a failure such as a missing KMS key or lost shards, and go on to other versions.
          if (
            !(error instanceof StoreError) ||
            (error.isRetryable && !hasCode(error, 'TOO_FEW_SHARDS', 'ZONE_OUT'))
          )
            throw error;
          progress.failed += 1;
          progress.reason = error.code;
        }
      });
      return { ...progress, seen: progress.seen + versions.length };
    },
  };
}

/** Encrypts a version or rewraps its key. False if the version is gone or needs no change. */
async function convert(
  context: CuratorContext,
  bucket: BucketRecord,
  { key, versionId, encryption }: VersionHead,
  conversion: Conversion,
): Promise<boolean> {
  const { metadata, signal } = context;
  const address = { bucketId: bucket.bucketId, key, versionId };
  const group = indexGroupOfKey(address, context.view.map().settings.indexGroups);
  for (let attempt = 1; ; attempt += 1) {
    const found = await metadata.queryIndex(
      group,
      'GetVersion',
      { ...address, withBody: encryption === undefined },
      { signal },
    );
    if (found === null || !conversion.concerns(found.head, bucket)) return false;
    const seen = {
      stamp: lifecycleStamp(found.head),
      expectedKey: found.head.encryption?.wrappedKey ?? null,
    };
    const change = await conversion.change(context, bucket, found);
    try {
      await metadata.index(group, 'SetEncryption', { ...address, ...seen, ...change }, { signal });
      return true;
    } catch (error) {
      if (!hasCode(error, 'PRECONDITION_FAILED') || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

async function rewrap(
  { keys }: CuratorContext,
  bucket: BucketRecord,
  { head }: Found,
): Promise<Change> {
  const [object, old] = [{ bucket, key: head.key }, required(head.encryption, 'encryption')];
  const { mode, keyArn, bucketKey, context } = old;
  const wrapping: Wrapping =
    mode === 'SSE-KMS' || mode === 'DSSE-KMS'
      ? {
          mode,
          context,
          usesBucketKey: bucketKey !== undefined,
          kmsKey: await keys.kms.keyring.resolve('', keyArn),
        }
      : { mode: 'SSE-S3' };
  return {
    encryption: await keys.wrap(object, await keys.open(object, old), wrapping),
    data: null,
  };
}

async function encrypt(
  { keys, dataPath, signal }: CuratorContext,
  bucket: BucketRecord,
  version: Found,
): Promise<Change> {
  const [head, body] = [version.head, required(version.body, 'body')];
  const { dataKey, encryption } = await keys.create({ bucket, key: head.key }, { mode: 'SSE-S3' });
  const [target, options] = [dataKey.over(dataPath), { ...placementOf(bucket, head), signal }];
  if (body.blobs.length > 0)
    return { encryption, data: await rewriteBody(dataPath, body, { ...options, target }) };
  const source: ByteSource = {
    readInto: (sink) => dataPath.read(body, { from: 0, to: head.sizeBytes }, sink, signal),
  };
  return { encryption, data: (await target.write(source, { ...options, digests: [] })).data };
}
