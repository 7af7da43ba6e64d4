import { dictionaryOf } from '@azimuth/common';
import * as z from 'zod';

import { isTextUpTo } from '../field-checks';
import { count, text } from '../field-schemas';
import type { Infer } from '../field-schemas';
import { lineageSchema } from './revocation-records';

const NAME_LENGTH_MAX = 512;
/** Length limit of any stored policy document. Far above IAM's quotas on policy size. */
const DOCUMENT_LENGTH_MAX = 131_072;
const LIST_LENGTH_MAX = 1_000;
const POLICY_VERSIONS_MAX = 5;

const ciphertext = z.string().min(1).max(4_096);
const name = z.custom<string>((value) => value !== '' && isTextUpTo(value, NAME_LENGTH_MAX));
const document = z.custom<string>((value) => isTextUpTo(value, DOCUMENT_LENGTH_MAX));
const names = z.array(name).max(LIST_LENGTH_MAX);
const tags = dictionaryOf(text, text);
/** Set on an identity created by `azimuth import`: its source store, and its name in that store. */
const imported = z.strictObject({ source: name, name }).optional();

const holder = {
  accountId: name,
  /** The IAM path, such as `/` or `/division/team/`. */
  path: text,
  createdMs: count,
  isDeclared: z.boolean(),
  inlinePolicies: dictionaryOf(name, document),
  attachedPolicyArns: names,
};

/**
 * An account. Accounts and the IAM records in them are stored in the `root` group and define who
 * may send requests. Policies are JSON texts as their authors wrote them, and only the gateway
 * interprets them. Names that IAM compares without case are stored with lower-case keys.
 */
export type AccountRecord = Infer<typeof account>;
const account = z.strictObject({
  /** The AWS-style account id: 12 digits. */
  accountId: name,
  /** The S3 canonical user id (64 hex digits), which names the owner of buckets and objects. */
  canonicalId: name,
  displayName: text,
  email: text,
  createdMs: count,
  /** True if the record comes from the identities file. The IAM API cannot change it then. */
  isDeclared: z.boolean(),
  /** Block Public Access for the whole account, as JSON; null when there is none. */
  publicAccessBlock: document.nullable(),
});

export type UserRecord = Infer<typeof user>;
const user = z.strictObject({
  ...holder,
  imported,
  userName: name,
  /** The user's unique id, which starts with `AIDA`. */
  userId: name,
  groups: names,
  permissionsBoundaryArn: text.nullable(),
  tags,
});

export type GroupRecord = Infer<typeof group>;
const group = z.strictObject({
  ...holder,
  imported,
  groupName: name,
  /** The IAM group's unique id, which starts with `AGPA`. */
  groupId: name,
});

export type RoleRecord = Infer<typeof role>;
const role = z.strictObject({
  ...holder,
  roleName: name,
  /** The role's unique id, which starts with `AROA`. */
  roleId: name,
  description: text,
  assumeRolePolicy: document,
  /** For a role from a config file: its trust policy before principals were resolved to ids. */
  declaredTrustPolicy: document.optional(),
  /** Who wrote the trust policy. Absent for a role from a config file or from release 1.0. */
  lineage: lineageSchema.optional(),
  maxSessionSeconds: count,
  permissionsBoundaryArn: text.nullable(),
  tags,
});

/** A managed policy of an account. */
export type PolicyRecord = Infer<typeof policy>;
const policy = z.strictObject({
  accountId: name,
  imported,
  policyName: name,
  /** The policy's unique id, which starts with `ANPA`. */
  policyId: name,
  path: text,
  description: text,
  createdMs: count,
  updatedMs: count,
  isDeclared: z.boolean(),
  /** The id of the policy version in effect, such as `v1`. */
  defaultVersionId: name,
  /** The policy's versions: at most five, oldest first. */
  versions: z
    .array(z.strictObject({ versionId: name, document, createdMs: count }))
    .max(POLICY_VERSIONS_MAX),
  tags,
});

export type AccessKeyRecord = Infer<typeof accessKey>;
const accessKey = z.strictObject({
  accessKeyId: name,
  /** The secret key, encrypted with the root key. A hash could not verify signatures. */
  sealedSecretKey: ciphertext,
  accountId: name,
  /** The key's user; null for the account root. With `webIdentity`, a name no user can have. */
  userName: name.nullable(),
  /** Set for a key issued after an OpenID Connect sign-in. The key acts as the role named here. */
  webIdentity: z
    .strictObject({
      roleName: name,
      roleId: name,
      sessionName: name,
      claims: dictionaryOf(z.string().max(1_024), z.string().max(1_024)),
      tags: dictionaryOf(z.string().max(1_024), z.string().max(1_024)),
      expiresMs: count,
    })
    .optional(),
  /** A session policy and an expiry that restrict the key to less than its user may do. */
  limits: z
    .strictObject({ policies: z.array(document).max(1), expiresMs: count.nullable() })
    .optional(),
  imported,
  /** Who created the key. Absent if it came from the identities file, an import or release 1.0. */
  lineage: lineageSchema.optional(),
  isActive: z.boolean(),
  createdMs: count,
  isDeclared: z.boolean(),
});

export type OidcProviderRecord = Infer<typeof oidcProvider>;
const oidcProvider = z.strictObject({
  accountId: name,
  /** The issuer without `https://`, as IAM names providers. */
  url: text,
  clientIds: names,
  thumbprints: names,
  createdMs: count,
  tags,
});

/** A key that encrypts STS session tokens. New tokens use the newest; older keys only decrypt. */
export type TokenKeyRecord = Infer<typeof tokenKey>;
const tokenKey = z.strictObject({
  keyId: name,
  /** The session token key (32 bytes in base64), encrypted with the cluster's root key. */
  sealedSecret: ciphertext,
  createdMs: count,
});

/** The AEAD associated data that binds a secret key to its id, account and kind (root or user). */
export function accessKeyPurpose({
  accessKeyId,
  accountId,
  userName,
}: Pick<AccessKeyRecord, 'accessKeyId' | 'accountId' | 'userName'>): string {
  return `access-key:${accountId}:${userName === null ? 'root' : 'user'}:${accessKeyId}`;
}

const RECORDS = {
  account,
  user,
  group,
  role,
  policy,
  'access-key': accessKey,
  'oidc-provider': oidcProvider,
  'token-key': tokenKey,
};

export type IdentityKind = keyof typeof RECORDS;
export const IDENTITY_KINDS = Object.keys(RECORDS) as readonly IdentityKind[];

/** Maps each kind of IAM entity, such as `user` or `role`, to its record type. */
export type IdentityRecords = { readonly [Kind in IdentityKind]: Infer<(typeof RECORDS)[Kind]> };

/** Creates or replaces a record (`record` is the whole new record), or removes it (null). */
export type IdentityChange = Infer<typeof identityChange>;
export const identityChange = z
  .strictObject({
    kind: z.enum(IDENTITY_KINDS),
    name,
    record: z.unknown() as z.ZodType<IdentityEntry['record'] | null>,
  })
  .refine(({ kind, record }) => record === null || RECORDS[kind].safeParse(record).success);

export interface IdentityEntry {
  readonly kind: IdentityKind;
  readonly name: string;
  readonly record: IdentityRecords[IdentityKind];
}

/** Returns the storage key of an account's user, role or similar entity: `123456789012/alice`. */
export function identityName(accountId: string, name: string): string {
  return `${accountId}/${name.toLowerCase()}`;
}
