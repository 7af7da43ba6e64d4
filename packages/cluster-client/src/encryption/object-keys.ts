import { decryptBytes, required, encryptBytes, StoreError } from '@azimuth/common';
import type { FileSystem, NetworkContext } from '@azimuth/common';
import { usesKms } from '@azimuth/records';
import type { BucketRecord, EncryptionMode, VersionEncryption } from '@azimuth/records';

import { BucketKeys } from './bucket-keys';
import { DataKey } from './data-key';
import { openDriver } from './drivers/open-driver';
import type { KeyServerConfig } from './drivers/open-driver';
import { Keyring } from './keyring';
import type { KeyRecord, KeyringOptions } from './keyring';
import { Kms, sortedPairs } from './kms';
import type { EncryptionContext } from './kms';

interface ObjectName {
  readonly bucket: BucketRecord;
  readonly key: string;
}

export type Wrapping =
  | { readonly mode: 'SSE-S3' }
  | { readonly mode: 'SSE-C'; readonly customerKey: Buffer }
  | {
      readonly mode: 'SSE-KMS' | 'DSSE-KMS';
      readonly kmsKey: KeyRecord;
      readonly usesBucketKey: boolean;
      readonly context?: EncryptionContext | undefined;
    };

/** Checks whether a KMS key's policy lets a bucket's background jobs decrypt with the key. */
export type DecryptGuard = (
  bucket: BucketRecord,
  key: KeyRecord,
  context: EncryptionContext,
) => Promise<boolean>;

/** A data key, and the wrapped form in which it is stored. */
export interface Envelope {
  readonly dataKey: DataKey;
  readonly encryption: VersionEncryption;
}

/** Creates, wraps and unwraps the data keys of object versions. Errors: those of `Kms`. */
export class ObjectKeys {
  readonly kms: Kms;
  readonly bucketKeys: BucketKeys;

  constructor(
    {
      rootKey,
      keyServer,
    }: Pick<KeyringOptions, 'rootKey'> & { readonly keyServer?: KeyServerConfig | undefined },
    parts: Pick<KeyringOptions, 'metadata' | 'view' | 'siblings'> &
      NetworkContext & { readonly files: FileSystem },
  ) {
    const options = { ...parts, rootKey, defaultExternalKey: keyServer?.defaultKey };
    this.kms = new Kms(new Keyring(options), openDriver(keyServer, parts));
    this.bucketKeys = new BucketKeys(this.kms, options);
  }

  async create(
    object: ObjectName,
    wrapping: Wrapping,
    etagKey: Buffer | null = null,
  ): Promise<Envelope> {
    const dataKey = DataKey.create(nameOf(object), wrapping.mode, etagKey);
    return { dataKey, encryption: await this.wrap(object, dataKey, wrapping) };
  }

  async wrap(
    object: ObjectName,
    { secret, name }: DataKey,
    wrapping: Wrapping,
  ): Promise<VersionEncryption> {
    const { mode } = wrapping;
    const encrypt = (key: Buffer, context?: EncryptionContext): string =>
      encryptBytes(key, purposeOf(name, mode, context), secret).toString('base64');
    if (mode === 'SSE-C') return { mode, wrappedKey: encrypt(wrapping.customerKey) };
    if (mode === 'SSE-S3') {
      const { position, key } = required(
        await this.bucketKeys.current(object.bucket, null),
        'bucket key',
      );
      return { mode, wrappedKey: encrypt(key), bucketKey: position };
    }
    const { kmsKey, usesBucketKey, context } = wrapping;
    const shown = { mode, keyArn: kmsKey.arn, ...(context && { context }) };
    const bucketKey = usesBucketKey ? await this.bucketKeys.current(object.bucket, kmsKey) : null;
    if (bucketKey !== null)
      return {
        ...shown,
        wrappedKey: encrypt(bucketKey.key, context),
        bucketKey: bucketKey.position,
      };
    const wrapped = await this.kms.encrypt(kmsKey, secret, kmsContextOf(object, false, context));
    return { ...shown, wrappedKey: wrapped.toString('base64') };
  }

  /** Unwraps a data key. @throws StoreError DECRYPTION_FAILED, also for a bad `customerKey` */
  async open(
    object: ObjectName,
    { mode, wrappedKey, bucketKey, context, sourceBucketId }: VersionEncryption,
    customerKey: Buffer | null = null,
  ): Promise<DataKey> {
    const [name, wrapped] = [nameOf(object, sourceBucketId), Buffer.from(wrappedKey, 'base64')];
    if (usesKms(mode) && bucketKey === undefined) {
      return new DataKey(
        await this.kms.decrypt(wrapped, kmsContextOf(object, false, context)),
        name,
      );
    }
    const key =
      bucketKey === undefined ? customerKey : await this.bucketKeys.at(object.bucket, bucketKey);
    const secret = key && decryptBytes(key, purposeOf(name, mode, context), wrapped);
    if (secret === null) throw new StoreError('DECRYPTION_FAILED', { reason: 'wrong key' });
    return new DataKey(secret, name, sourceBucketId !== undefined);
  }
}

/** Returns the KMS encryption context: the client's, plus the object's or bucket's ARN (E-6). */
export function kmsContextOf(
  { bucket, key }: ObjectName,
  usesBucketKey: boolean,
  context: EncryptionContext = {},
): EncryptionContext {
  return {
    ...context,
    'aws:s3:arn': `arn:aws:s3:::${bucket.firstName ?? bucket.name}${usesBucketKey ? '' : `/${key}`}`,
  };
}

function nameOf({ bucket, key }: ObjectName, bucketId = bucket.bucketId): string {
  return `${bucketId}/${key}`;
}

function purposeOf(
  name: string,
  mode: EncryptionMode,
  context: EncryptionContext | undefined,
): string {
  return `${mode} ${JSON.stringify(sortedPairs(context))} ${name}`;
}
