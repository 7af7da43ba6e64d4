import { createHash } from 'node:crypto';

import { requireEnabled } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { secureBytes } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { requireKeyAccess } from '../../access/key-access';
import type { GuardedKey } from '../../access/key-access';
import {
  bindPrincipals,
  hasKnownIdentities,
  showPrincipals,
} from '../../access/policy/bound-principals';
import { requireSuppliedKeys } from '../../access/policy/conditions/unsupplied-keys';
import { malformedPolicy } from '../../access/policy/malformed-policy';
import { parsePolicyDocument } from '../../access/policy/parse-policy';
import { rootArn } from '../../access/principals/arn';
import { entityIdOf } from '../../access/principals/principal';
import {
  allowedKey,
  changeKey,
  Context,
  KeyId,
  kmsAction,
  KmsError,
  ownKey,
  page,
  PAGING,
  requireQuota,
} from './kms-action';
import type { KmsActions, KmsCall } from './kms-action';

const GRANTS_MAX = 100;
const GRANT_OPERATIONS = [
  'Decrypt',
  'Encrypt',
  'GenerateDataKey',
  'GenerateDataKeyWithoutPlaintext',
  'ReEncryptFrom',
  'ReEncryptTo',
  'DescribeKey',
  'RetireGrant',
] as const;
const PolicyName = z.literal('default').default('default');
const GrantId = z.string().max(128);
export const POLICY_INPUT = {
  Policy: z.string(),
  BypassPolicyLockoutSafetyCheck: z.boolean().default(false),
};

/** The default key policy, which delegates access to the account's identity policies. */
export function defaultKeyPolicy(accountId: string): string {
  const statement = {
    Sid: 'Enable IAM User Permissions',
    Effect: 'Allow',
    Principal: { AWS: rootArn(accountId) },
    Action: 'kms:*',
    Resource: '*',
  };
  return JSON.stringify({ Version: '2012-10-17', Id: 'key-default-1', Statement: [statement] });
}

/** Returns a key policy in its stored form. Refuses one that would lock its author out. */
export async function checkedKeyPolicy(
  input: z.infer<z.ZodObject<typeof POLICY_INPUT>>,
  key: Omit<GuardedKey, 'policy'>,
  call: KmsCall,
): Promise<string> {
  if (
    !hasKnownIdentities(
      requireSuppliedKeys(parsePolicyDocument(input.Policy, 'resource')),
      call.ids,
    )
  )
    throw malformedPolicy('Policy contains a statement with one or more invalid principals.');
  const policy = bindPrincipals(input.Policy, call.ids);
  if (input.BypassPolicyLockoutSafetyCheck) return policy;
  await requireKeyAccess(call, { ...key, policy }, { operation: 'PutKeyPolicy' }).catch(() => {
    throw malformedPolicy(
      'The new key policy will not allow you to update the key policy in the future.',
    );
  });
  return policy;
}

const createGrant = kmsAction(
  {
    KeyId,
    GranteePrincipal: z.string(),
    RetiringPrincipal: z.string().optional(),
    Operations: z.array(z.enum(GRANT_OPERATIONS)).min(1).max(GRANT_OPERATIONS.length),
    Constraints: z
      .strictObject({ EncryptionContextEquals: Context, EncryptionContextSubset: Context })
      .refine((all) => JSON.stringify(all).length <= 1_024, 'too long')
      .default({}),
    Name: z.string().max(256).default(''),
  },
  async (input, call) => {
    const { keyId, arn } = await ownKey(call, input.KeyId);
    const {
      Name: name,
      Operations: operations,
      Constraints: constraints,
      RetiringPrincipal,
    } = input;
    const retirer = RetiringPrincipal === undefined ? undefined : idOf(RetiringPrincipal, call);
    const terms = {
      name,
      operations,
      constraints,
      retirer,
      grantee: idOf(input.GranteePrincipal, call),
    };
    // Derive a named grant's id from its content, so that a retried request creates no duplicate.
    const grantId = createHash('sha256')
      .update(name === '' ? secureBytes(32) : keyId + JSON.stringify(terms))
      .digest('hex');
    await changeKey(call, arn, (key) => {
      requireEnabled(key);
      const others = key.grants.filter((grant) => grant.grantId !== grantId);
      requireQuota(others.length, GRANTS_MAX, 'grants');
      return { grants: [...others, { ...terms, grantId, createdMs: call.nowMs }] };
    });
    return { GrantId: grantId, GrantToken: `${arn}#${grantId}` };
  },
);

/** KMS actions for key policies and grants. Grants apply at once, without a grant token. */
export const KEY_POLICY_ACTIONS: KmsActions = {
  GetKeyPolicy: kmsAction({ KeyId, PolicyName }, async (input, call) => ({
    PolicyName: input.PolicyName,
    Policy: showPrincipals((await ownKey(call, input.KeyId)).policy, call.ids),
  })),
  PutKeyPolicy: kmsAction({ KeyId, PolicyName, ...POLICY_INPUT }, async (input, call) => {
    const key = await ownKey(call, input.KeyId);
    const policy = await checkedKeyPolicy(input, key, call);
    return changeKey(call, key.arn, () => ({ policy }));
  }),
  ListKeyPolicies: kmsAction({ KeyId }, async (input, call) => {
    await ownKey(call, input.KeyId);
    return { PolicyNames: ['default'], Truncated: false };
  }),
  CreateGrant: createGrant,
  ListGrants: kmsAction(
    { KeyId, GrantId: GrantId.optional(), GranteePrincipal: z.string().optional(), ...PAGING },
    async (input, call) => {
      const { arn, accountId, grants } = await allowedKey(call, input.KeyId);
      const shown = grants
        .map((grant) => ({
          KeyId: arn,
          GrantId: grant.grantId,
          Name: grant.name,
          CreationDate: grant.createdMs / 1000,
          GranteePrincipal: arnOf(grant.grantee, call),
          RetiringPrincipal: grant.retirer === undefined ? undefined : arnOf(grant.retirer, call),
          IssuingAccount: rootArn(accountId),
          Operations: grant.operations,
          Constraints: grant.constraints,
        }))
        .filter((grant) =>
          (['GrantId', 'GranteePrincipal'] as const).every(
            (field) => (input[field] ?? grant[field]) === grant[field],
          ),
        );
      return page('Grants', shown, (grant) => grant.GrantId, input);
    },
  ),
  RevokeGrant: kmsAction({ KeyId, GrantId }, async (input, call) =>
    removeGrant(await allowedKey(call, input.KeyId), input.GrantId, call),
  ),
  RetireGrant: kmsAction(
    { KeyId: KeyId.optional(), GrantId: GrantId.optional(), GrantToken: KeyId.optional() },
    async (input, call) => {
      const [name = '', grantId = ''] = input.GrantToken?.split('#') ?? [
        input.KeyId,
        input.GrantId,
      ];
      const key = await call.kms.keyring.resolve(call.principal.accountId, name);
      const grant = key.grants.find((each) => each.grantId === grantId);
      const retirers = [
        key.accountId,
        grant?.retirer,
        grant?.operations.includes('RetireGrant') === true ? grant.grantee : undefined,
      ];
      if (!retirers.includes(entityIdOf(call.principal))) throw new S3Error('AccessDenied');
      return removeGrant(key, grantId, call);
    },
  ),
};

async function removeGrant(
  { keyId }: KeyRecord,
  grantId: string,
  { kms }: KmsCall,
): Promise<object> {
  await kms.keyring.change(keyId, (key) => {
    const grants = key.grants.filter((grant) => grant.grantId !== grantId);
    if (grants.length === key.grants.length)
      throw new KmsError('NotFound', `Grant ID ${grantId} not found`);
    return { ...key, grants };
  });
  return {};
}

function idOf(arn: string, { ids }: KmsCall): string {
  const id = /^arn:aws:iam::(\d{12}):root$/.exec(arn)?.[1] ?? ids.idOf(arn);
  if (id === null) throw new KmsError('InvalidArn', 'The principal does not exist.');
  return id;
}

function arnOf(id: string, { ids }: KmsCall): string {
  return /^\d{12}$/.test(id) ? rootArn(id) : (ids.arnOf(id) ?? id);
}
