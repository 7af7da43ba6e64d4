import type { BucketRecord, EncryptionMode } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** The default encryption of a bucket (E-1). */
export interface BucketEncryption {
  readonly mode: Exclude<EncryptionMode, 'SSE-C'>;
  /** The KMS key id, ARN or alias, verbatim. Default: the owner's `alias/aws/s3`. */
  readonly keyId?: string | undefined;
  readonly usesBucketKey: boolean;
  /** The encryption type that the bucket rejects for new uploads (E-7). */
  readonly blockedType?: 'SSE-C' | 'NONE' | undefined;
}

/** A key that wraps the data keys of a bucket, so that few requests need the KMS. */
export interface BucketKey {
  /** The KMS key of SSE-KMS; null for SSE-S3. */
  readonly keyArn: string | null;
  /** The wrapped bucket key: a KMS ciphertext, in base64. */
  readonly sealed: string;
  /** When the key stopped wrapping new data keys. It is kept for uploads in progress. */
  readonly retiredMs?: number;
}

/** The values of `x-amz-server-side-encryption`. */
export const SSE_ALGORITHMS = {
  'SSE-S3': 'AES256',
  'SSE-KMS': 'aws:kms',
  'DSSE-KMS': 'aws:kms:dsse',
} as const;
export const DEFAULT_ENCRYPTION: BucketEncryption = { mode: 'SSE-S3', usesBucketKey: false };

export function encryptionOf(bucket: BucketRecord): BucketEncryption {
  return (
    (storedConfiguration(bucket, 'encryption') as BucketEncryption | null) ?? DEFAULT_ENCRYPTION
  );
}

/** Returns the bucket's key-encryption keys. Append-only: objects refer to them by list index. */
export function bucketKeysOf(bucket: BucketRecord): readonly BucketKey[] {
  return (storedConfiguration(bucket, 'bucket-keys') as BucketKey[] | null) ?? [];
}

export function modeOfAlgorithm(algorithm: string): BucketEncryption['mode'] | undefined {
  return (['SSE-S3', 'SSE-KMS', 'DSSE-KMS'] as const).find(
    (mode) => SSE_ALGORITHMS[mode] === algorithm,
  );
}
