/** Gets the data keys of versions and uploads with the permissions of the caller. */
import { kmsContextOf, newEtagKey } from '@azimuth/cluster-client';
import type { DataKey, EncryptionContext, KeyRecord, ObjectKeys } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import { requireKeyAccess } from '@azimuth/iam';
import type { VersionAttributes, VersionEncryption } from '@azimuth/records';
import { encryptionOf, invalidArgument, invalidRequest, S3Error } from '@azimuth/s3-protocol';
import type { BucketEncryption } from '@azimuth/s3-protocol';

import type { Caller, ObjectContext } from './object-context';
import type { ObjectLocation } from './object-location';

/** The encryption that a writer requests. Absent fields take the bucket default (E-2). */
export type WantedEncryption =
  | { readonly mode: 'SSE-C'; readonly customerKey: Buffer }
  | {
      readonly mode?: BucketEncryption['mode'] | undefined;
      readonly keyId?: string | undefined;
      readonly usesBucketKey?: boolean | undefined;
      readonly context?: EncryptionContext | undefined;
    };

/** How a new version or upload gets its data key. */
export interface KeyChoice {
  readonly encryption?: WantedEncryption | undefined;
  /** Key that encrypts the ETag (E-5). Replication passes the source's, to get the same ETag. */
  readonly etagKey?: Buffer | null | undefined;
  /** The wrapped data key of an SSE-C object replicated from another region, stored as it is. */
  readonly received?: VersionEncryption | undefined;
}

/**
 * Creates the data key for a new version or upload, or returns null to store plaintext.
 *
 * @throws S3Error as `requireKmsUse`; the errors of `Kms`
 */
export async function createVersionKey(
  location: ObjectLocation,
  { encryption: wanted = {}, etagKey: given, received }: KeyChoice,
  caller: Caller,
  context: ObjectContext,
): Promise<{ readonly dataKey: DataKey | null; readonly encryption: VersionEncryption } | null> {
  if (received !== undefined) return { dataKey: null, encryption: received };
  const { bucket } = location;
  const { keys } = context;
  const isChosen = wanted.mode !== undefined || bucket.configurations['encryption'] !== undefined;
  if (!isChosen && !context.encryptByDefault) return null;
  const wrapping = await wrappingOf(location, wanted, caller, context);
  if (given !== undefined) return keys.create(location, wrapping, given);
  return keys.create(location, wrapping, wrapping.mode === 'SSE-S3' ? null : newEtagKey());
}

async function wrappingOf(
  location: ObjectLocation,
  wanted: WantedEncryption,
  caller: Caller,
  context: ObjectContext,
): Promise<Parameters<ObjectKeys['create']>[1]> {
  if (wanted.mode === 'SSE-C') return wanted;
  const byDefault = encryptionOf(location.bucket);
  const mode = wanted.mode ?? byDefault.mode;
  if (mode === 'SSE-S3') return { mode };
  requireSigned(caller);
  const { keyId } = wanted.mode === undefined ? byDefault : wanted;
  const usesBucketKey = mode === 'SSE-KMS' && (wanted.usesBucketKey ?? byDefault.usesBucketKey);
  // As in AWS, a KMS key alias resolves in the caller's account, not the bucket owner's.
  const kmsKey = await context.keys.kms.keyring.resolve(caller.principal.accountId, keyId);
  const kmsContext = kmsContextOf(location, usesBucketKey, wanted.context);
  await requireKmsUse('GenerateDataKey', kmsKey, kmsContext, caller, context);
  return { mode, kmsKey, usesBucketKey, context: wanted.context };
}

/**
 * Unwraps the data key of a version or upload, or returns null if it is stored in plaintext.
 *
 * @param customerKey the SSE-C key that the caller supplied.
 * @throws S3Error InvalidRequest for a missing or needless `customerKey`; AccessDenied for a wrong
 *   one and without `kms:Decrypt`; the errors of `Kms`
 */
export async function openVersionKey(
  location: ObjectLocation,
  { encryption }: Pick<VersionAttributes, 'encryption'>,
  customerKey: Buffer | null,
  caller: Caller,
  context: ObjectContext,
): Promise<DataKey | null> {
  if ((encryption?.mode === 'SSE-C') !== (customerKey !== null)) {
    throw invalidRequest(
      customerKey === null
        ? 'The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.'
        : 'The encryption parameters are not applicable to this object.',
    );
  }
  if (encryption === undefined) return null;
  if (encryption.keyArn !== undefined) requireSigned(caller);
  const requireDecrypt: RequireDecrypt = (kmsKey, kmsContext) =>
    requireKmsUse('Decrypt', kmsKey, kmsContext, caller, context);
  try {
    return await openDataKey(location, encryption, context.keys, requireDecrypt, customerKey);
  } catch (error) {
    if (customerKey === null || !hasCode(error, 'DECRYPTION_FAILED')) throw error;
    const message =
      'Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key.';
    throw new S3Error('AccessDenied', {}, { message });
  }
}

/** Authorizes `kms:Decrypt` on a KMS key in an encryption context, and rejects if it is denied. */
type RequireDecrypt = (kmsKey: KeyRecord, context: EncryptionContext) => Promise<void>;

/**
 * Unwraps a version's data key. For a KMS key, it first checks permission with `requireDecrypt`.
 *
 * @throws as `requireDecrypt` and `ObjectKeys.open`
 */
export async function openDataKey(
  object: Pick<ObjectLocation, 'bucket' | 'key'>,
  encryption: VersionEncryption,
  keys: ObjectKeys,
  requireDecrypt: RequireDecrypt,
  customerKey: Buffer | null = null,
): Promise<DataKey> {
  const { keyArn, bucketKey, context } = encryption;
  if (keyArn !== undefined) {
    const kmsKey = await keys.kms.keyring.resolve('', keyArn);
    await requireDecrypt(kmsKey, kmsContextOf(object, bucketKey !== undefined, context));
  }
  return keys.open(object, encryption, customerKey);
}

/** Requires that S3 may use a KMS key for the caller. @throws S3Error AccessDenied */
export function requireKmsUse(
  operation: 'GenerateDataKey' | 'Decrypt',
  kmsKey: KeyRecord,
  context: EncryptionContext,
  caller: Caller,
  { region }: ObjectContext,
): Promise<void> {
  const viaService = `s3.${region}.amazonaws.com`;
  return requireKeyAccess(caller, kmsKey, { operation, context, viaService });
}

function requireSigned({ principal }: Caller): void {
  if (principal.kind !== 'anonymous') return;
  throw invalidArgument(
    'Requests specifying Server Side Encryption with AWS KMS managed keys require AWS Signature Version 4.',
    'Authorization',
    'null',
  );
}
