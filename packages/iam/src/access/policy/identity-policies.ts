import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { GroupRecord, RoleRecord, UserRecord } from '@azimuth/records';

import { managedPolicyDocument } from '../managed-policies';
import { roleArn } from '../principals/arn';
import { entityIdOf } from '../principals/principal';
import type { Principal } from '../principals/principal';
import { denyAll } from './policy-cache';
import type { PolicyCache } from './policy-cache';
import type { PolicyDocument } from './policy-document';

export interface IdentityPolicies {
  /** Inline and attached policies of the user and the user's groups, or of the role. */
  readonly policies: readonly PolicyDocument[];
  /** The upper limit for all permissions. Null when there is no boundary. */
  readonly boundary: PolicyDocument | null;
  readonly roleArn: string | null;
}

const GONE: IdentityPolicies = {
  policies: [denyAll('identity')],
  boundary: null,
  roleArn: null,
};

/** Caches the policies of each user and role until the IAM data changes. */
export class IdentityPolicyIndex {
  readonly #cache: PolicyCache;
  readonly #bySnapshot = new WeakMap<IdentitySnapshot, Map<string, IdentityPolicies>>();

  constructor(cache: PolicyCache) {
    this.#cache = cache;
  }

  /** Returns a principal's policies: deny-all if it was deleted, even if its name was reused. */
  of(principal: Principal, snapshot: IdentitySnapshot): IdentityPolicies {
    const byId = getOrAdd(this.#bySnapshot, snapshot, () => new Map());
    return getOrAdd(byId, entityIdOf(principal), () => this.#gather(principal, snapshot));
  }

  #gather(principal: Principal, snapshot: IdentitySnapshot): IdentityPolicies {
    const { kind, accountId, userName, roleName } = principal;
    if (kind === 'user' && userName !== null) {
      const user = snapshot.get('user', identityName(accountId, userName));
      if (user?.userId !== principal.userId) return GONE;
      const groups = user.groups.map((name) =>
        snapshot.get('group', identityName(accountId, name)),
      );
      return this.#compile(
        user,
        groups.filter((group) => group !== null),
        snapshot,
      );
    }
    if (kind === 'assumed-role' && roleName !== null) {
      const role = snapshot.get('role', identityName(accountId, roleName));
      if (role?.roleId !== entityIdOf(principal)) return GONE;
      return this.#compile(role, [], snapshot);
    }
    return GONE;
  }

  #compile(
    holder: UserRecord | RoleRecord,
    groups: readonly GroupRecord[],
    snapshot: IdentitySnapshot,
  ): IdentityPolicies {
    const boundaryArn = holder.permissionsBoundaryArn;
    return {
      policies: [holder, ...groups].flatMap(({ inlinePolicies, attachedPolicyArns }) => [
        ...Object.values(inlinePolicies).map((text) => this.#cache.compile(text, 'identity')),
        ...attachedPolicyArns.map((arn) => this.#managed(arn, snapshot)),
      ]),
      boundary: boundaryArn === null ? null : this.#managed(boundaryArn, snapshot),
      roleArn: 'roleId' in holder ? roleArn(holder) : null,
    };
  }

  #managed(arn: string, snapshot: IdentitySnapshot): PolicyDocument {
    const document = managedPolicyDocument(snapshot, arn);
    // A missing policy may have denied something, so deny everything.
    return document === null ? denyAll('identity') : this.#cache.compile(document, 'identity');
  }
}
