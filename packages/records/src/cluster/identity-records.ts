import { dictionaryOf } from '@azimuth/common';
import * as z from 'zod';

import { isTextUpTo } from '../field-checks';
import { count, text } from '../field-schemas';
import type { Infer } from '../field-schemas';
import { lineageSchema } from './revocation-records';

const NAME_LENGTH_MAX = 512;
/**
 * IAM's limits for a holder are 6,144 to 10,240 characters, so a single document is never larger.
 */
const DOCUMENT_LENGTH_MAX = 131_072;
const LIST_LENGTH_MAX = 1_000;
const POLICY_VERSIONS_MAX = 5;

const sealed = z.string().min(1).max(4_096);
const name = z.custom<string>((value) => value !== '' && isTextUpTo(value, NAME_LENGTH_MAX));
const document = z.custom<string>((value) => isTextUpTo(value, DOCUMENT_LENGTH_MAX));
const names = z.array(name).max(LIST_LENGTH_MAX);
const tags = dictionaryOf(text, text);
/** Marks what `azimuth import` has created: the store that it came from, and its name there. */
const imported = z.strictObject({ source: name, name }).optional();

/** The common fields of users, groups and roles. */
const holder = {
  accountId: name,
  /** `/` or `/division/team/`. */
  path: text,
  createdMs: count,
  isDeclared: z.boolean(),
  /** Policy documents by name. */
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
  /** 12 digits. */
  accountId: name,
  /** 64 hexadecimal digits: the owner of buckets and objects. */
  canonicalId: name,
  displayName: text,
  email: text,
  createdMs: count,
  /** True when a file of identities declares the record. The API does not change such records. */
  isDeclared: z.boolean(),
  /** Block Public Access for the whole account, as JSON; null when there is none. */
  publicAccessBlock: document.nullable(),
});

export type UserRecord = Infer<typeof user>;
const user = z.strictObject({
  ...holder,
  imported,
  userName: name,
  /** `AIDA…` */
  userId: name,
  /** Names of groups. */
  groups: names,
  permissionsBoundaryArn: text.nullable(),
  tags,
});

export type GroupRecord = Infer<typeof group>;
const group = z.strictObject({
  ...holder,
  imported,
  groupName: name,
  /** `AGPA…` */
  groupId: name,
});

export type RoleRecord = Infer<typeof role>;
const role = z.strictObject({
  ...holder,
  roleName: name,
  /** `AROA…` */
  roleId: name,
  description: text,
  assumeRolePolicy: document,
  /**
   * The trust policy as a file of identities declares it: with names, where `assumeRolePolicy` has
   * unique ids.
   */
  declaredTrustPolicy: document.optional(),
  /** Who wrote the trust policy. Absent for a declared role, and for one from release 1.0. */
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
  /** `ANPA…` */
  policyId: name,
  path: text,
  description: text,
  createdMs: count,
  updatedMs: count,
  isDeclared: z.boolean(),
  /** `v1` … */
  defaultVersionId: name,
  /** At most five, oldest first. */
  versions: z
    .array(z.strictObject({ versionId: name, document, createdMs: count }))
    .max(POLICY_VERSIONS_MAX),
  tags,
});

export type AccessKeyRecord = Infer<typeof accessKey>;
const accessKey = z.strictObject({
  accessKeyId: name,
  /** Sealed by the root key for {@link accessKeyPurpose}. A hash could not verify signatures. */
  sealedSecretKey: sealed,
  accountId: name,
  /** Null for a key of the account's root. With `webIdentity`, a name that no user can have. */
  userName: name.nullable(),
  /** Set for the key of somebody who has signed in through OpenID Connect. It acts as that role. */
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
  /** Set for a user's key that may do less than its user, as a session does. */
  limits: z
    .strictObject({ policies: z.array(document).max(1), expiresMs: count.nullable() })
    .optional(),
  imported,
  /** Who created the key. Absent for a declared or imported key, and for one from release 1.0. */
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

/**
 * A key that encrypts session tokens. The newest key encrypts, and all keys decrypt. The first
 * gateway creates it.
 */
export type TokenKeyRecord = Infer<typeof tokenKey>;
const tokenKey = z.strictObject({
  keyId: name,
  /** 32 bytes in base64, sealed by the root key. */
  sealedSecret: sealed,
  createdMs: count,
});

/** What a secret key is sealed for. Nobody can move it to another account, or to the root. */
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

/** The record type of each kind. For the names, see {@link identityName}. */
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

/**
 * Returns the name under which a record of an account is stored: `123456789012/alice`. Accounts,
 * access keys and token keys are stored under their own ids instead.
 */
export function identityName(accountId: string, name: string): string {
  return `${accountId}/${name.toLowerCase()}`;
}
