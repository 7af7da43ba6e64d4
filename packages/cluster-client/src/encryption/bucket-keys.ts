import {
  hasCode,
  isLimitExceeded,
  lookUp,
  mapLimited,
  required,
  secureBytes,
  StoreError,
} from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import { bucketKeysOf } from '@azimuth/s3-protocol';
import type { BucketKey } from '@azimuth/s3-protocol';

import { ChangeLimiter } from '../view/change-limiter';
import type { KeyRecord, KeyringOptions } from './keyring';
import type { Kms } from './kms';

const KEY_BYTES = 32;
/** Most S3 Bucket Keys per bucket. Beyond that, a KMS key wraps each object's data key directly. */
const KMS_KEYS_MAX = 200;
/** How long a decrypted bucket key stays cached, unless a KMS key changes first. */
const KEY_CACHE_TTL_MS = 1_000;
const ATTEMPTS_MAX = 10;

type Change = (keys: readonly BucketKey[]) => Promise<readonly BucketKey[]>;

/** Creates, unwraps and rotates per-bucket encryption keys. Passes on the errors of `Kms`. */
export class BucketKeys {
  readonly #kms: Kms;
  readonly #options: KeyringOptions;
  readonly #limiter: ChangeLimiter;
  readonly #cache = new WeakMap<
    BucketKey,
    { readonly key: Buffer; readonly untilMs: number; readonly documents: object }
  >();
  readonly #creating = new Map<string, Promise<readonly BucketKey[]>>();

  constructor(kms: Kms, options: KeyringOptions) {
    this.#kms = kms;
    this.#options = options;
    this.#limiter = new ChangeLimiter(options);
  }

  /**
   * Returns the key that wraps new objects' data keys under `kmsKey` (null: SSE-S3), and its
   * position in the bucket's key list. Creates it on first use. With a `kmsKey`, returns null if a
   * quota or rate limit prevents that.
   */
  async current(
    bucket: BucketRecord,
    kmsKey: KeyRecord | null,
  ): Promise<{ readonly position: number; readonly key: Buffer } | null> {
    const keyArn = kmsKey?.arn ?? null;
    const isCurrent = (each: BucketKey): boolean =>
      each.keyArn === keyArn && each.retiredMs === undefined;
    let keys = bucketKeysOf(bucket);
    if (!keys.some(isCurrent)) {
      if (kmsKey !== null && keys.length >= KMS_KEYS_MAX) return null;
      const name = `${bucket.bucketId} ${keyArn ?? ''}`;
      const add: Change = async (now) =>
        now.some(isCurrent)
          ? now
          : [...now, await this.#wrap(bucket, keyArn, secureBytes(KEY_BYTES))];
      const creating =
        this.#creating.get(name) ??
        this.#change(bucket, add).finally(() => this.#creating.delete(name));
      this.#creating.set(name, creating);
      keys = await creating.catch((error: unknown) => {
        if (kmsKey !== null && (isLimitExceeded(error) || hasCode(error, 'OVERLOADED'))) return [];
        throw error;
      });
    }
    const position = keys.findIndex(isCurrent);
    if (position < 0) return null;
    return { position, key: await this.#unwrap(bucket, required(keys[position], 'bucket key')) };
  }

  async at(bucket: BucketRecord, position: number): Promise<Buffer> {
    const entry =
      bucketKeysOf(bucket)[position] ?? bucketKeysOf(await this.#read(bucket))[position];
    if (entry === undefined) throw new StoreError('DECRYPTION_FAILED', { bucketKey: position });
    return this.#unwrap(bucket, entry);
  }

  /**
   * Stops using the bucket's existing encryption keys for new objects. Rewraps each with the newest
   * version of its KMS key, if that is usable. Idempotent for the same `retiredMs`.
   */
  async retire(bucket: BucketRecord, retiredMs: number): Promise<void> {
    if (bucketKeysOf(bucket).some((entry) => entry.retiredMs === retiredMs)) return;
    await this.#change(bucket, (keys) =>
      mapLimited(keys, 1, async (entry): Promise<BucketKey> => {
        try {
          return {
            ...(await this.#wrap(bucket, entry.keyArn, await this.#unwrap(bucket, entry))),
            retiredMs,
          };
        } catch (error) {
          if (!(error instanceof StoreError) || error.isRetryable) throw error;
          return { ...entry, retiredMs };
        }
      }),
    );
  }

  async #wrap({ bucketId }: BucketRecord, keyArn: string | null, key: Buffer): Promise<BucketKey> {
    const { keyring } = this.#kms;
    const kmsKey = await (keyArn === null ? keyring.s3Key() : keyring.resolve('', keyArn));
    return {
      keyArn,
      sealed: (await this.#kms.encrypt(kmsKey, key, { bucketId })).toString('base64'),
    };
  }

  async #unwrap({ bucketId }: BucketRecord, entry: BucketKey): Promise<Buffer> {
    const [nowMs, documents] = [this.#options.clock.monotonicMs(), this.#options.view.documents()];
    const known = this.#cache.get(entry);
    if (known?.documents === documents && nowMs < known.untilMs) return known.key;
    const key = await this.#kms.decrypt(Buffer.from(entry.sealed, 'base64'), { bucketId });
    this.#cache.set(entry, { key, untilMs: nowMs + KEY_CACHE_TTL_MS, documents });
    return key;
  }

  /** Updates a bucket's encryption keys by compare-and-swap: losing a key would lose its data. */
  async #change(bucket: BucketRecord, change: Change): Promise<readonly BucketKey[]> {
    const target = { name: bucket.name, bucketId: bucket.bucketId, configuration: 'bucket-keys' };
    const tryOnce = async (): Promise<readonly BucketKey[]> => {
      const record = await this.#read(bucket);
      const keys = await change(bucketKeysOf(record));
      const document = JSON.stringify(keys);
      const expected = lookUp(record.configurations, target.configuration) ?? null;
      if (document !== expected)
        await this.#options.metadata.root('SetBucketConfiguration', {
          ...target,
          document,
          expected,
        });
      return keys;
    };
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      try {
        return await this.#limiter.change(bucket, tryOnce);
      } catch (error) {
        if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
      }
    }
    throw new StoreError('OVERLOADED', { reason: 'other changes of the bucket keys came first' });
  }

  async #read({ name, bucketId }: BucketRecord): Promise<BucketRecord> {
    const record = await this.#options.metadata.queryRoot('GetBucket', { name });
    if (record?.bucketId !== bucketId) throw new StoreError('BUCKET_NOT_FOUND', { name });
    return record;
  }
}
