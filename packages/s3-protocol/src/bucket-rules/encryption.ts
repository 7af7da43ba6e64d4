import type { BucketRecord, EncryptionMode } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** The default encryption of a bucket (E-1). */
export interface BucketEncryption {
  readonly mode: Exclude<EncryptionMode, 'SSE-C'>;
  /** Id, ARN or alias as the owner wrote it. Default: the key `alias/aws/s3` of the owner. */
  readonly keyId?: string | undefined;
  readonly usesBucketKey: boolean;
  /** E-7. */
  readonly blockedType?: 'SSE-C' | 'NONE' | undefined;
}

/** A key that wraps the data keys of a bucket, so that few requests need the KMS. */
export interface BucketKey {
  /** The KMS key of SSE-KMS; null for SSE-S3. */
  readonly keyArn: string | null;
  /** A ciphertext of the KMS, in base64. */
  readonly sealed: string;
  /** A retired key wraps nothing new. It stays, because an upload in progress may use it. */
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

/** Versions name a key by its position, so the list only grows. */
export function bucketKeysOf(bucket: BucketRecord): readonly BucketKey[] {
  return (storedConfiguration(bucket, 'bucket-keys') as BucketKey[] | null) ?? [];
}

export function modeOfAlgorithm(algorithm: string): BucketEncryption['mode'] | undefined {
  return (['SSE-S3', 'SSE-KMS', 'DSSE-KMS'] as const).find(
    (mode) => SSE_ALGORITHMS[mode] === algorithm,
  );
}
