/** Finds who may reach a bucket, and by which rule. It may name too many, never too few. Pure. */
import {
  isPublicPolicy,
  managedPolicyDocument,
  matchesPattern,
  PolicyCache,
  roleArn,
  rootArn,
  userArn,
} from '@azimuth/access';
import type { AccountDirectory, PolicyDocument, PolicyPrincipal, Statement } from '@azimuth/access';
import {
  bucketConfiguration,
  effectiveAcl,
  isPublicAcl,
  LOG_DELIVERY_URI,
  publicAccessBlockOf,
} from '@azimuth/bucket-rules';
import type { AccessControlList, AclPermission } from '@azimuth/bucket-rules';
import type { IdentitySnapshot } from '@azimuth/clients';
import { identityName } from '@azimuth/records';
import type { BucketRecord, GroupRecord, RoleRecord, UserRecord } from '@azimuth/records';

const ACTIONS = {
  list: ['ListBucket', 'ListBucketVersions'],
  read: ['GetObject', 'GetObjectVersion'],
  write: ['PutObject', 'ReplicateObject'],
  delete: [
    'DeleteObject',
    'DeleteObjectVersion',
    'ReplicateDelete',
    'PutLifecycleConfiguration',
    'DeleteBucket',
  ],
  administer: [
    'PutBucketPolicy',
    'DeleteBucketPolicy',
    'PutBucketAcl',
    'PutObjectAcl',
    'PutReplicationConfiguration',
  ],
};
type Right = keyof typeof ACTIONS;
const RIGHTS = Object.keys(ACTIONS) as Right[];
const ACL_RIGHTS: Readonly<Record<AclPermission, readonly Right[]>> = {
  READ: ['list'],
  WRITE: ['write'],
  READ_ACP: [],
  WRITE_ACP: ['administer'],
  FULL_CONTROL: ['list', 'write', 'administer'],
};
export const EVERYBODY = 'everybody';

export interface Reach {
  readonly who: string;
  /** Absent for everybody and for services. */
  readonly accountId?: string | undefined;
  /** Empty when the rule allows only lesser actions. */
  readonly rights: readonly Right[];
  readonly why: string;
  /** Conditions, denials and boundaries that may narrow the access. */
  readonly limits: readonly string[];
}

type Grantee = Pick<Reach, 'who' | 'accountId'>;

export class BucketReach {
  readonly #accounts: AccountDirectory;
  readonly #cache = new PolicyCache();
  /** Users and roles by their unique ids, which stored policies have instead of ARNs. */
  readonly #byId = new Map<string, Grantee>();
  /** The allowing statements of users and roles, by account. */
  readonly #allows = new Map<string, { readonly statement: Statement; readonly reach: Reach }[]>();

  constructor(identities: IdentitySnapshot, accounts: AccountDirectory) {
    this.#accounts = accounts;
    for (const user of identities.list('user', '')) {
      const groups = user.groups.flatMap(
        (name) => identities.get('group', identityName(user.accountId, name)) ?? [],
      );
      this.#add(
        user.userId,
        userArn(user),
        user,
        [user, ...groups].flatMap((each) => policiesOf(each, identities)),
      );
    }
    for (const role of identities.list('role', ''))
      this.#add(role.roleId, roleArn(role), role, policiesOf(role, identities));
  }

  /** ACLs of single objects are not read. An inventory lists them. */
  of(bucket: BucketRecord): readonly Reach[] {
    const owner = this.#ofAccount(bucket.owner);
    const statements = this.#policyOf(bucket)?.statements ?? [];
    const denials = statements.some(({ effect }) => effect === 'Deny')
      ? ['a Deny in the bucket policy']
      : [];
    const isRestricted = this.#hasPublicPolicy(bucket) && this.publicBy(bucket) !== 'policy';
    const byPolicy = statements.flatMap((statement, index) => {
      const { effect, principal, sid } = statement;
      if (effect === 'Deny' || principal === null) return [];
      const grantees: Grantee[] = principal.isNegated
        ? [{ who: EVERYBODY }]
        : principal.principals.map((each) => this.#granteeOf(each));
      return grantees.map((grantee) => ({
        ...grantee,
        rights: rightsOf(statement),
        why: `bucket policy, statement ${sid ?? index + 1}`,
        limits: [...conditionsOf(statement), ...(isRestricted ? ['RestrictPublicBuckets'] : [])],
      }));
    });
    const byAcl = this.#aclOf(bucket)
      .grants.map(({ grantee, permission }): Reach => ({
        ...(grantee.type === 'group'
          ? { who: grantee.uri === LOG_DELIVERY_URI ? grantee.uri : EVERYBODY }
          : this.#ofAccount(grantee.canonicalId)),
        rights: ACL_RIGHTS[permission],
        why: `bucket ACL, ${permission}`,
        limits: [],
      }))
      .filter(({ who }) => who !== owner.who);
    const byIdentity = (this.#allows.get(owner.accountId ?? '') ?? [])
      .filter(({ statement }) => mayName(statement, bucket.name))
      .map(({ reach }) => reach);
    const all = [
      { ...owner, rights: RIGHTS, why: 'owner', limits: [] },
      ...byPolicy,
      ...byAcl,
      ...byIdentity,
    ];
    return denials.length === 0
      ? all
      : all.map((reach) => ({ ...reach, limits: [...reach.limits, ...denials] }));
  }

  /** The rule that makes a bucket public in spite of Block Public Access (P-5, P-6, P-7). */
  publicBy(bucket: BucketRecord): 'policy' | 'ACL' | null {
    if (
      this.#hasPublicPolicy(bucket) &&
      !publicAccessBlockOf(bucket, this.#accounts).restrictPublicBuckets
    )
      return 'policy';
    return isPublicAcl(this.#aclOf(bucket)) ? 'ACL' : null;
  }

  #add(
    id: string,
    who: string,
    { accountId, permissionsBoundaryArn }: UserRecord | RoleRecord,
    policies: readonly NamedPolicy[],
  ): void {
    this.#byId.set(id, { who, accountId });
    const statements = policies
      .flatMap(([why, text]) =>
        this.#cache
          .compile(text, 'identity')
          .statements.map((statement) => ({ why, statement, rights: rightsOf(statement) })),
      )
      .filter(({ rights }) => rights.length > 0);
    const limits = statements
      .filter(({ statement }) => statement.effect === 'Deny')
      .map(({ why }) => `a Deny in ${why}`);
    if (permissionsBoundaryArn !== null) limits.push(`the boundary ${permissionsBoundaryArn}`);
    const allows = this.#allows.get(accountId) ?? [];
    this.#allows.set(accountId, allows);
    for (const { why, statement, rights } of statements) {
      if (statement.effect === 'Allow')
        allows.push({
          statement,
          reach: { who, accountId, rights, why, limits: [...conditionsOf(statement), ...limits] },
        });
    }
  }

  #policyOf(bucket: BucketRecord): PolicyDocument | null {
    const text = bucketConfiguration(bucket, 'policy');
    return text === null ? null : this.#cache.compile(text, 'resource');
  }

  #hasPublicPolicy(bucket: BucketRecord): boolean {
    const policy = this.#policyOf(bucket);
    return policy !== null && isPublicPolicy(policy);
  }

  #aclOf(bucket: BucketRecord): AccessControlList {
    return effectiveAcl(bucket.configurations['acl'] ?? null, bucket.owner, {
      bucket,
      accounts: this.#accounts,
    });
  }

  #ofAccount(id: string): Grantee {
    const accountId = this.#accounts.byCanonicalId(id)?.accountId ?? id;
    return { who: rootArn(accountId), accountId };
  }

  #granteeOf(principal: PolicyPrincipal): Grantee {
    switch (principal.kind) {
      case 'everybody':
        return { who: EVERYBODY };
      case 'account':
        return this.#ofAccount(principal.accountId);
      case 'canonical-user':
        return this.#ofAccount(principal.canonicalId);
      case 'id':
        return (
          this.#byId.get(principal.id.replace(/:.*/, '')) ?? { who: `${principal.id} (deleted)` }
        );
      case 'arn':
        return { who: principal.arn, accountId: principal.arn.split(':')[4] };
      case 'service':
        return { who: principal.service };
      case 'federated':
        return { who: principal.provider };
    }
  }
}

type NamedPolicy = readonly [name: string, text: string];

function policiesOf(
  holder: UserRecord | GroupRecord | RoleRecord,
  identities: IdentitySnapshot,
): NamedPolicy[] {
  const attached = holder.attachedPolicyArns.map((arn): NamedPolicy => [
    arn,
    managedPolicyDocument(identities, arn) ?? '',
  ]);
  const via = 'groupName' in holder ? ` of group ${holder.groupName}` : '';
  return [...Object.entries(holder.inlinePolicies), ...attached].map(([name, text]) => [
    `policy ${name}${via}`,
    text,
  ]);
}

function rightsOf({ action: { patterns, isNegated } }: Statement): readonly Right[] {
  return RIGHTS.filter((right) =>
    ACTIONS[right].some(
      (name) =>
        patterns.some((pattern) =>
          matchesPattern(pattern, `s3:${name.toLowerCase()}`, () => undefined),
        ) !== isNegated,
    ),
  );
}

function conditionsOf({ conditions }: Statement): readonly string[] {
  return conditions.map(({ key }) => `a condition on ${key}`);
}

/** Only the text before the first wildcard or variable can rule a bucket out. */
function mayName({ resource }: Statement, bucket: string): boolean {
  if (resource === null || resource.isNegated) return true;
  const objects = `arn:aws:s3:::${bucket}/`;
  return resource.patterns.some(
    ({ prefix, literal }) =>
      `${prefix}/`.startsWith(objects) || (literal === null && objects.startsWith(prefix)),
  );
}
