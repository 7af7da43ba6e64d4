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
/** A bucket with more keys wraps the data keys of further KMS keys without a bucket key. */
const KMS_KEYS_MAX = 200;
/** An opened key is used for this long, or until the keyring changes. */
const OPEN_MS = 1_000;
const ATTEMPTS_MAX = 10;

type Change = (keys: readonly BucketKey[]) => Promise<readonly BucketKey[]>;

/** Creates, opens and rotates the keys in the records of buckets. Errors: those of `Kms`. */
export class BucketKeys {
  readonly #kms: Kms;
  readonly #options: KeyringOptions;
  readonly #limiter: ChangeLimiter;
  readonly #opened = new WeakMap<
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
   * The key for new versions under a KMS key, or with null for SSE-S3. Null without room or time
   * for it.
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
          : [...now, await this.#seal(bucket, keyArn, secureBytes(KEY_BYTES))];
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
    return { position, key: await this.#open(bucket, required(keys[position], 'bucket key')) };
  }

  async at(bucket: BucketRecord, position: number): Promise<Buffer> {
    const entry =
      bucketKeysOf(bucket)[position] ?? bucketKeysOf(await this.#read(bucket))[position];
    if (entry === undefined) throw new StoreError('DECRYPTION_FAILED', { bucketKey: position });
    return this.#open(bucket, entry);
  }

  /**
   * Retires all keys, and seals each with the newest version of its KMS key if that is usable. A
   * second call with the same time changes nothing.
   */
  async retire(bucket: BucketRecord, retiredMs: number): Promise<void> {
    if (bucketKeysOf(bucket).some((entry) => entry.retiredMs === retiredMs)) return;
    await this.#change(bucket, (keys) =>
      mapLimited(keys, 1, async (entry): Promise<BucketKey> => {
        try {
          return {
            ...(await this.#seal(bucket, entry.keyArn, await this.#open(bucket, entry))),
            retiredMs,
          };
        } catch (error) {
          if (!(error instanceof StoreError) || error.isRetryable) throw error;
          return { ...entry, retiredMs };
        }
      }),
    );
  }

  async #seal({ bucketId }: BucketRecord, keyArn: string | null, key: Buffer): Promise<BucketKey> {
    const { keyring } = this.#kms;
    const kmsKey = await (keyArn === null ? keyring.s3Key() : keyring.resolve('', keyArn));
    return {
      keyArn,
      sealed: (await this.#kms.encrypt(kmsKey, key, { bucketId })).toString('base64'),
    };
  }

  async #open({ bucketId }: BucketRecord, entry: BucketKey): Promise<Buffer> {
    const [nowMs, documents] = [this.#options.clock.monotonicMs(), this.#options.view.documents()];
    const known = this.#opened.get(entry);
    if (known?.documents === documents && nowMs < known.untilMs) return known.key;
    const key = await this.#kms.decrypt(Buffer.from(entry.sealed, 'base64'), { bucketId });
    this.#opened.set(entry, { key, untilMs: nowMs + OPEN_MS, documents });
    return key;
  }

  /** A compare-and-set, because a lost key would be lost data. */
  async #change(bucket: BucketRecord, change: Change): Promise<readonly BucketKey[]> {
    const place = { name: bucket.name, bucketId: bucket.bucketId, configuration: 'bucket-keys' };
    const tryOnce = async (): Promise<readonly BucketKey[]> => {
      const record = await this.#read(bucket);
      const keys = await change(bucketKeysOf(record));
      const document = JSON.stringify(keys);
      const expected = lookUp(record.configurations, place.configuration) ?? null;
      if (document !== expected)
        await this.#options.metadata.root('SetBucketConfiguration', {
          ...place,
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
