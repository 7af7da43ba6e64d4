import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { managedPolicyDocument, PolicyCache, roleArn, userArn } from '@azimuth/iam';
import type { Statement } from '@azimuth/iam';
import { identityName } from '@azimuth/records';
import type { GroupRecord, RoleRecord, UserRecord } from '@azimuth/records';

import { conditionsOf, firstLimits, RIGHTS, rightsOf } from './reach';
import type { Reach, Right } from './reach';

interface Holder {
  /** Whom the policies of this user, IAM group or role apply to. Never empty. */
  readonly members: Pick<Reach, 'who' | 'accountId' | 'limits'>[];
  readonly denials: readonly string[];
}

interface Policy {
  readonly hasDeny: boolean;
  /** One entry per attachment of the policy: its description and whom it covers. Never empty. */
  readonly attachments: { readonly why: string; readonly members: Holder['members'] }[];
}

/** A policy's Allow statements that share a resource ARN prefix and the same condition keys. */
interface Rule extends Pick<Policy, 'attachments'> {
  rights: readonly Right[];
  readonly conditions: readonly string[];
}

/**
 * An index from buckets to the users and roles of one account whose policies name them. Pure.
 *
 * A1 Its size is linear in the account's IAM records. It never expands statements × attachments ×
 *    members, since 60 KB of policies can have millions of such combinations.
 * A2 A lookup's cost is proportional to the results that the caller consumes.
 */
export class IdentityReach {
  readonly #identities: IdentitySnapshot;
  /** Compiles policies without caching them, because each is compiled only once. */
  readonly #compiler = new PolicyCache(0);
  readonly #managed = new Map<string, Policy>();
  /** The policies' `Allow` statements, indexed by resource ARN prefix. */
  readonly #rules = new Map<string, Rule[]>();

  constructor(identities: IdentitySnapshot) {
    this.#identities = identities;
  }

  /** Indexes the account's IAM policies by resource. Yields often, so that the caller can pause. */
  *load(accountId: string): Generator<void> {
    const [identities, prefix] = [this.#identities, identityName(accountId, '')];
    const holders = new Map<object, Holder>();
    for (const principal of [
      ...identities.list('user', prefix),
      ...identities.list('role', prefix),
    ]) {
      const [who, names] =
        'userId' in principal ? [userArn(principal), principal.groups] : [roleArn(principal), []];
      const groups = names.flatMap(
        (name) => identities.get('group', identityName(accountId, name)) ?? [],
      );
      const own: Holder[] = [];
      for (const record of [principal, ...groups]) {
        const holder = holders.get(record) ?? (yield* this.#addHolder(record));
        holders.set(record, holder);
        own.push(holder);
      }
      const limits = [...firstLimits(own.flatMap(({ denials }) => denials))];
      if (principal.permissionsBoundaryArn !== null)
        limits.push(`the boundary ${principal.permissionsBoundaryArn}`);
      const member = { who, accountId, limits };
      for (const { members } of own) members.push(member);
      yield;
    }
  }

  /** Yields the principals whose IAM policies may allow access to `bucket`. Some may repeat. */
  *of(bucket: string): Generator<Reach> {
    const objects = `arn:aws:s3:::${bucket}/`;
    for (let { length } = objects; length >= 0; length -= 1)
      for (const rule of this.#rules.get(objects.slice(0, length)) ?? []) yield* reachOf(rule);
  }

  *#addHolder(record: UserRecord | GroupRecord | RoleRecord): Generator<void, Holder> {
    const members: Holder['members'] = [];
    const denials: string[] = [];
    const attach = (name: string, { hasDeny, attachments }: Policy): void => {
      const why = `policy ${name}${'groupName' in record ? ` of group ${record.groupName}` : ''}`;
      attachments.push({ why, members });
      if (hasDeny) denials.push(`a Deny in ${why}`);
    };
    for (const [name, text] of Object.entries(record.inlinePolicies)) {
      attach(name, this.#addPolicy(text));
      yield;
    }
    for (const arn of record.attachedPolicyArns) {
      const add = (): Policy => this.#addPolicy(managedPolicyDocument(this.#identities, arn) ?? '');
      attach(arn, getOrAdd(this.#managed, arn, add));
      yield;
    }
    return { members, denials: firstLimits(denials) };
  }

  #addPolicy(text: string): Policy {
    const statements = this.#compiler
      .compile(text, 'identity')
      .statements.map((statement) => ({ ...statement, rights: rightsOf(statement) }))
      .filter(({ rights }) => rights.length > 0);
    const allows = statements.filter(({ effect }) => effect === 'Allow');
    const attachments: Policy['attachments'] = [];
    const byConditions = new Map<string, Map<string, Rule>>();
    for (const statement of allows) {
      const [{ rights }, conditions] = [statement, conditionsOf(statement)];
      const byScope = getOrAdd(byConditions, JSON.stringify(conditions), () => new Map());
      for (const scope of scopesOf(statement)) {
        const known = byScope.get(scope);
        if (known === undefined) {
          const rule = { rights, conditions, attachments };
          byScope.set(scope, rule);
          getOrAdd(this.#rules, scope, () => []).push(rule);
        } else
          known.rights = RIGHTS.filter(
            (each) => known.rights.includes(each) || rights.includes(each),
          );
      }
    }
    return { hasDeny: allows.length < statements.length, attachments };
  }
}

function* reachOf({ rights, conditions, attachments }: Rule): Generator<Reach> {
  for (const { why, members } of attachments)
    for (const { who, accountId, limits } of members)
      yield { who, accountId, rights, why, limits: [...conditions, ...limits] };
}

/**
 * Returns the literal ARN prefixes of a statement's resources, cut off after the bucket name. The
 * statement can apply to a bucket only if `arn:aws:s3:::BUCKET/` starts with one of them.
 */
function scopesOf({ resource }: Statement): readonly string[] {
  if (resource === null || resource.isNegated) return [''];
  return resource.patterns.map(({ prefix, literal }) => {
    const slash = prefix.indexOf('/');
    if (slash >= 0) return prefix.slice(0, slash + 1);
    return literal === null ? prefix : `${prefix}/`;
  });
}
