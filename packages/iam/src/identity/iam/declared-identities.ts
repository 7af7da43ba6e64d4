import { createHash } from 'node:crypto';

import { dictionaryOf, hasCode, requireStrongCredentials, StoreError } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { builtInPolicies } from '../../access/managed-policies';
import { parsePolicyDocument } from '../../access/policy/parse-policy';
import type { PolicyKind } from '../../access/policy/policy-document';
import { policyArn } from '../../access/principals/arn';
import {
  GROUP_NAME,
  PATH,
  POLICY_NAME,
  ROLE_NAME,
  SESSION_SECONDS_MAX,
  SESSION_SECONDS_MIN,
  USER_NAME,
} from './iam-limits';

const name = (rule: typeof USER_NAME): z.ZodString =>
  z
    .string()
    .max(rule.lengthMax)
    .regex(rule.pattern ?? /^/);
const path = z
  .string()
  .regex(PATH.pattern ?? /^/)
  .default('/');

function document(kind: PolicyKind): z.ZodType<string> {
  return z
    .union([z.string(), dictionaryOf(z.string(), z.unknown())])
    .transform((value) => (typeof value === 'string' ? value : JSON.stringify(value)))
    .superRefine((text, context) => {
      try {
        parsePolicyDocument(text, kind);
      } catch (error) {
        const reason = error instanceof S3Error ? error.message : 'not a policy';
        context.addIssue({ code: 'custom', message: reason });
      }
    });
}

const keys = z
  .array(
    z
      .strictObject({ accessKey: z.string().min(1), secretKey: z.string().min(1) })
      .superRefine(({ accessKey, secretKey }, context) => {
        try {
          requireStrongCredentials(accessKey, secretKey);
        } catch (error) {
          if (!hasCode(error, 'INVALID_ARGUMENT')) throw error;
          const reason = String(error.detail['configuration']);
          context.addIssue({ code: 'custom', message: reason });
        }
      }),
  )
  .default([]);

const policies = {
  policies: dictionaryOf(name(POLICY_NAME), document('identity')).default({}),
  /** ARNs of managed policies. */
  attachedPolicies: z.array(z.string()).default([]),
};
const tags = dictionaryOf(z.string(), z.string()).default({});

const user = z.strictObject({
  name: name(USER_NAME),
  path,
  keys,
  ...policies,
  groups: z.array(name(GROUP_NAME)).default([]),
  permissionsBoundary: z.string().nullable().default(null),
  tags,
});
const group = z.strictObject({ name: name(GROUP_NAME), path, ...policies });
const role = z.strictObject({
  name: name(ROLE_NAME),
  path,
  description: z.string().max(1_000).default(''),
  trustPolicy: document('trust'),
  maxSessionSeconds: z
    .number()
    .int()
    .min(SESSION_SECONDS_MIN)
    .max(SESSION_SECONDS_MAX)
    .default(SESSION_SECONDS_MIN),
  ...policies,
  permissionsBoundary: z.string().nullable().default(null),
  tags,
});
const managedPolicy = z.strictObject({
  name: name(POLICY_NAME),
  path,
  description: z.string().max(1_000).default(''),
  document: document('identity'),
});

const account = z
  .strictObject({
    id: z.string().regex(/^\d{12}$/, 'an account id has 12 digits'),
    /** 64 hexadecimal digits. It is derived from the id when absent. */
    canonicalId: z
      .string()
      .regex(/^[0-9a-f]{64}$/, 'a canonical id has 64 lower-case hexadecimal digits')
      .optional(),
    displayName: z.string().min(1).max(128),
    email: z.string().max(320).default(''),
    /** Access keys of the account's root user. */
    keys,
    users: z.array(user).default([]),
    groups: z.array(group).default([]),
    roles: z.array(role).default([]),
    managedPolicies: z.array(managedPolicy).default([]),
  })
  .transform((each) => ({ ...each, canonicalId: each.canonicalId ?? canonicalIdOf(each.id) }));

const documentSchema = z
  .strictObject({ accounts: z.array(account) })
  .superRefine((value, context) => {
    for (const [what, found] of Object.entries(namesOf(value.accounts))) {
      const twice = found.find((each, index) => found.indexOf(each) !== index);
      if (twice !== undefined) {
        context.addIssue({ code: 'custom', message: `${what} ${twice} is given twice` });
      }
    }
  });

export type DeclaredIdentities = z.infer<typeof documentSchema>;
export type DeclaredAccount = z.infer<typeof account>;

function canonicalIdOf(accountId: string): string {
  return createHash('sha256').update(`azimuth account\n${accountId}`).digest('hex');
}

/** Returns all names that must be unique. Letter case does not matter in names of IAM. */
function namesOf(
  accounts: readonly DeclaredAccount[],
): Readonly<Record<string, readonly string[]>> {
  const inAccount = (
    pick: (each: DeclaredAccount) => readonly { readonly name: string }[],
  ): string[] =>
    accounts.flatMap((each) => pick(each).map((one) => `${each.id}/${one.name.toLowerCase()}`));
  return {
    'account id': accounts.map(({ id }) => id),
    'canonical id': accounts.map(({ canonicalId }) => canonicalId),
    'e-mail': accounts.map(({ email }) => email.toLowerCase()).filter((email) => email !== ''),
    'access key': accounts.flatMap((each) =>
      [each, ...each.users].flatMap((holder) => holder.keys.map(({ accessKey }) => accessKey)),
    ),
    user: inAccount((each) => each.users),
    group: inAccount((each) => each.groups),
    role: inAccount((each) => each.roles),
    policy: inAccount((each) => each.managedPolicies),
  };
}

/**
 * Parses and validates an identities file.
 * @throws StoreError INVALID_ARGUMENT with the location, but never the value, which may be secret
 */
export function parseDeclaredIdentities(text: string): DeclaredIdentities {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Drop the parser's message, because it could quote a secret.
    throw invalid('not valid JSON');
  }
  const parsed = documentSchema.safeParse(value);
  if (parsed.success) {
    requireReferences(parsed.data);
    return parsed.data;
  }
  const issues = parsed.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.message}`);
  throw invalid(issues.slice(0, 20).join('; '));
}

function invalid(reason: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', { identities: reason });
}

/** Throws if the identities file refers to an IAM group or managed policy that does not exist. */
function requireReferences({ accounts }: DeclaredIdentities): void {
  for (const each of accounts) {
    const groups = new Set(each.groups.map((one) => one.name.toLowerCase()));
    for (const one of each.users) {
      const missing = one.groups.find((groupName) => !groups.has(groupName.toLowerCase()));
      if (missing === undefined) continue;
      throw invalid(`user ${one.name} of account ${each.id}: there is no group ${missing}`);
    }
    const groupHolders = each.groups.map((one) => ({ ...one, permissionsBoundary: null }));
    for (const holder of [...each.users, ...groupHolders, ...each.roles]) {
      const missing = [holder.permissionsBoundary, ...holder.attachedPolicies].find(
        (arn) => arn !== null && !isKnownPolicy(arn, each),
      );
      if (missing == null) continue;
      throw invalid(`${holder.name} of account ${each.id}: there is no policy ${missing}`);
    }
  }
}

/**
 * True if a policy is built in, or declared for this account in the identities file. One created
 * through the IAM API does not count, because it may be deleted before the next reload.
 */
function isKnownPolicy(arn: string, { id, managedPolicies }: DeclaredAccount): boolean {
  if (builtInPolicies().some((policy) => policyArn(policy) === arn)) return true;
  return managedPolicies.some(
    (one) => policyArn({ accountId: id, path: one.path, policyName: one.name }) === arn,
  );
}
