import { isDeepStrictEqual } from 'node:util';

import type { EncryptionContext, KeyRecord } from '@azimuth/cluster-client';
import { lookUp } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';

import type { RequestAccess } from './authorize';
import type { PrincipalMatch } from './policy/policy-principal';
import { entityIdOf } from './principals/principal';
import type { Principal } from './principals/principal';

export type GuardedKey = Pick<KeyRecord, 'arn' | 'accountId' | 'policy' | 'grants' | 'tags'>;

interface Caller {
  readonly principal: Principal;
  readonly access: RequestAccess;
}

export interface KeyUse {
  /** The KMS action without its `kms:` prefix, such as `Decrypt`. */
  readonly operation: string;
  readonly context?: EncryptionContext | undefined;
  /** `s3.REGION.amazonaws.com` when S3 uses the key for the caller. */
  readonly viaService?: string;
}

/**
 * Requires that the key policy, the caller's policies and the grants allow this use of a key.
 *
 * @throws S3Error AccessDenied
 * @see https://docs.aws.amazon.com/kms/latest/developerguide/policy-evaluation.html
 */
export async function requireKeyAccess(
  caller: Caller,
  key: GuardedKey,
  use: KeyUse,
): Promise<void> {
  if (await isKeyUseAllowed(caller, key, use)) return;
  const message = `User: ${caller.principal.arn} is not authorized to perform: kms:${use.operation} on resource: ${key.arn}`;
  throw new S3Error('AccessDenied', {}, { message });
}

export async function isKeyUseAllowed(
  { principal, access }: Caller,
  key: GuardedKey,
  use: KeyUse,
): Promise<boolean> {
  const { operation, context = {}, viaService } = use;
  const { arn, accountId, policy } = key;
  const conditions: Record<string, readonly string[]> = {
    'kms:CallerAccount': [principal.accountId],
  };
  if (viaService !== undefined) conditions['kms:ViaService'] = [viaService];
  for (const [name, value] of Object.entries(key.tags))
    conditions[`aws:ResourceTag/${name}`] = [value];
  for (const [name, value] of Object.entries(context))
    conditions[`kms:EncryptionContext:${name}`] = [value];
  const names = Object.keys(context);
  if (names.length > 0) conditions['kms:EncryptionContextKeys'] = names;
  // Conditions ignore case, so encryption context names differing only in case could evade one.
  const isAmbiguous = new Set(names.map((name) => name.toLowerCase())).size < names.length;
  const target = {
    ...NO_BUCKET,
    arn,
    kmsKey: { accountId, policy, grant: matchGrants(key, principal, use) },
  };
  if (principal.kind === 'anonymous' || isAmbiguous) return false;
  return access.isAllowed(`kms:${operation}`, target, conditions);
}

export const NO_BUCKET = { bucket: null, bucketName: null, key: null, versionId: null };

function matchGrants(
  { grants }: GuardedKey,
  principal: Principal,
  { operation, context = {} }: KeyUse,
): PrincipalMatch {
  const grantees = grants
    .filter(({ operations, constraints }) => {
      const { EncryptionContextEquals: equal = context, EncryptionContextSubset: subset = {} } =
        constraints;
      const isMet =
        isDeepStrictEqual(equal, context) &&
        Object.entries(subset).every(([name, value]) => lookUp(context, name) === value);
      return operations.includes(operation) && (isMet || operation === 'DescribeKey');
    })
    .map(({ grantee }) => grantee);
  if (grantees.includes(principal.userId) || grantees.includes(entityIdOf(principal)))
    return 'direct';
  return grantees.includes(principal.accountId) ? 'account' : 'none';
}
