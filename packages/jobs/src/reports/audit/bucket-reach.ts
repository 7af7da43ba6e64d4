/** Finds who may reach a bucket, and by which rule. It may name too many, never too few. */
import type { IdentitySnapshot } from '@azimuth/cluster-client';
import type { BackgroundTask } from '@azimuth/common';
import { isPublicPolicy, PolicyCache, roleArn, rootArn, userArn } from '@azimuth/iam';
import type { AccountDirectory, PolicyDocument, PolicyPrincipal } from '@azimuth/iam';
import type { BucketRecord, RoleRecord, UserRecord } from '@azimuth/records';
import {
  bucketConfiguration,
  effectiveAcl,
  isPublicAcl,
  LOG_DELIVERY_URI,
  publicAccessBlockOf,
} from '@azimuth/s3-protocol';
import type { AccessControlList, AclPermission } from '@azimuth/s3-protocol';

import { IdentityReach } from './identity-reach';
import { conditionsOf, EVERYBODY, RIGHTS, rightsOf, truncateLabel } from './reach';
import type { Reach, Right } from './reach';

const ACL_RIGHTS: Readonly<Record<AclPermission, readonly Right[]>> = {
  READ: ['list'],
  WRITE: ['write'],
  READ_ACP: [],
  WRITE_ACP: ['administer'],
  FULL_CONTROL: ['list', 'write', 'administer'],
};

type Grantee = Pick<Reach, 'who' | 'accountId'>;

export class BucketReach {
  readonly #identities: IdentitySnapshot;
  readonly #accounts: AccountDirectory;
  readonly #task: BackgroundTask;
  /** With a size limit of 0, the cache keeps only the most recently compiled policy. */
  readonly #cache = new PolicyCache(0);
  /** Identity policy indexes by account id, built only for the owners of audited buckets. */
  readonly #byAccount = new Map<string, IdentityReach>();
  /** Users and roles by their unique ids, which stored policies have instead of ARNs. */
  #byId: ReadonlyMap<string, UserRecord | RoleRecord> | undefined;

  constructor(identities: IdentitySnapshot, accounts: AccountDirectory, task: BackgroundTask) {
    this.#identities = identities;
    this.#accounts = accounts;
    this.#task = task;
  }

  /**
   * Returns two lists of who can access a bucket, ignoring object ACLs. `grants` is what the
   * bucket's policy and ACL allow, which includes all access from other accounts. `reach` adds what
   * the IAM policies of the owner's users and roles allow.
   * @param lengthMax truncates `reach` to this many characters of JSON
   */
  async of(bucket: BucketRecord, lengthMax: number) {
    const grants = await this.#task.run(() => this.#grantsOf(bucket));
    const hasDeny = this.#policyOf(bucket)?.statements.some(({ effect }) => effect === 'Deny');
    const denials = hasDeny === true ? ['a Deny in the bucket policy'] : [];
    const identities = await this.#identitiesOf(this.#ofAccount(bucket.owner).accountId ?? '');
    let left = lengthMax;
    function* listed(): Generator<Reach> {
      for (const source of [grants, identities.of(bucket.name)])
        for (const found of source) {
          const entry = { ...found, limits: [...found.limits, ...denials] };
          left -= JSON.stringify(entry).length;
          if (left < 0) return;
          yield entry;
        }
    }
    const reach = await this.#task.collect(listed());
    return { grants, reach, isReachTruncated: left < 0 };
  }

  /** What makes a bucket public once its Block Public Access settings apply (P-5, P-6, P-7). */
  publicBy(bucket: BucketRecord): 'policy' | 'ACL' | null {
    if (
      this.#hasPublicPolicy(bucket) &&
      !publicAccessBlockOf(bucket, this.#accounts).restrictPublicBuckets
    )
      return 'policy';
    return isPublicAcl(this.#aclOf(bucket)) ? 'ACL' : null;
  }

  async #identitiesOf(accountId: string): Promise<IdentityReach> {
    let index = this.#byAccount.get(accountId);
    if (index === undefined) {
      index = new IdentityReach(this.#identities);
      await this.#task.collect(index.load(accountId));
      this.#byAccount.set(accountId, index);
    }
    return index;
  }

  #grantsOf(bucket: BucketRecord): readonly Reach[] {
    const owner = this.#ofAccount(bucket.owner);
    const statements = this.#policyOf(bucket)?.statements ?? [];
    const isRestricted = this.#hasPublicPolicy(bucket) && this.publicBy(bucket) !== 'policy';
    const byPolicy = statements.flatMap((statement, index) => {
      const { effect, principal, sid } = statement;
      if (effect === 'Deny' || principal === null) return [];
      const grantees: Grantee[] = principal.isNegated
        ? [{ who: EVERYBODY }]
        : principal.principals.map((each) => this.#granteeOf(each));
      const rule = {
        rights: rightsOf(statement),
        why: `bucket policy, statement ${sid === null ? index + 1 : truncateLabel(sid)}`,
        limits: [...conditionsOf(statement), ...(isRestricted ? ['RestrictPublicBuckets'] : [])],
      };
      return grantees.map((grantee) => ({ ...grantee, ...rule }));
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
    return [{ ...owner, rights: RIGHTS, why: 'owner', limits: [] }, ...byPolicy, ...byAcl];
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

  #ofId(id: string): Grantee {
    this.#byId ??= new Map<string, UserRecord | RoleRecord>([
      ...this.#identities.list('user', '').map((user) => [user.userId, user] as const),
      ...this.#identities.list('role', '').map((role) => [role.roleId, role] as const),
    ]);
    const found = this.#byId.get(id.replace(/:.*/, ''));
    if (found === undefined) return { who: `${id} (deleted)` };
    return { who: 'userId' in found ? userArn(found) : roleArn(found), accountId: found.accountId };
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
        return this.#ofId(principal.id);
      case 'arn':
        return { who: principal.arn, accountId: principal.arn.split(':')[4] };
      case 'service':
        return { who: principal.service };
      case 'federated':
        return { who: principal.provider };
    }
  }
}
