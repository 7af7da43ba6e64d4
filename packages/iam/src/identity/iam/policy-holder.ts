import type { IdentityRecords } from '@azimuth/records';

import { iamArn } from '../../access/principals/arn';
import type { Children } from '../query/query-document';
import { QueryError } from '../query/query-error';
import { asMembers, pageOf } from '../query/query-page';
import { requireModifiable } from './account-identities';
import type { AccountIdentities } from './account-identities';
import { done, response } from './iam-action';
import type { IamAction, IamCall, IamOutcome } from './iam-action';
import { pathOf, pathPrefixOf, requireQuota } from './iam-input';
import { HOLDER_LIMITS } from './iam-limits';
import { describeHolder } from './identity-address';
import type { HolderName, HolderRecord } from './identity-address';

/**
 * Users, groups or roles as holders of policies. IAM has separate actions for each of them
 * (PutUserPolicy, PutGroupPolicy, PutRolePolicy). This class lets them share one implementation.
 * Its methods throw QueryError.
 */
export class HolderKind<Kind extends HolderName> {
  readonly kind: Kind;
  /** `User`, `Group` or `Role`, as spelled in IAM action and parameter names. */
  readonly entity: string;
  readonly limits: (typeof HOLDER_LIMITS)[HolderName];

  constructor(kind: Kind, entity: Capitalize<Kind>) {
    this.kind = kind;
    this.entity = entity;
    this.limits = HOLDER_LIMITS[kind];
  }

  /** Returns the ARN for a user, group or role name. A nonexistent one gets the path `/`. */
  arnOf(account: AccountIdentities, name: string): string {
    const holder = account.get(this.kind, name);
    const storedName = holder === null ? name : describeHolder(holder).name;
    return iamArn(account.accountId, this.kind, holder?.path ?? '/', storedName);
  }

  /** The ARN of the user, IAM group or role that a call names. */
  readonly resource = (call: IamCall): string => this.arnOf(call.account, this.#name(call));

  /** The ARN of the user, IAM group or role that a call creates. */
  readonly newResource = (call: IamCall): string =>
    iamArn(call.account.accountId, this.kind, pathOf(call.parameters), this.#newName(call));

  /** Returns the user, IAM group or role that a call names. */
  readonly find = (call: IamCall): IdentityRecords[Kind] =>
    call.account.require(this.kind, this.#name(call));

  /** Like `find`, but throws for an entity from the identities file, as it is read-only. */
  findModifiable(call: IamCall): IdentityRecords[Kind] {
    const holder = this.find(call);
    requireModifiable(holder, `${this.entity} ${describeHolder(holder).name}`);
    return holder;
  }

  requireFreeName(account: AccountIdentities, name: string): void {
    if (account.get(this.kind, name) === null) return;
    throw new QueryError('EntityAlreadyExists', `${this.entity} with name ${name} already exists.`);
  }

  /** Validates a request to create a user, group or role. Returns its name and initial fields. */
  prepare(call: IamCall) {
    const { account, parameters, nowMs } = call;
    const name = this.#newName(call);
    this.requireFreeName(account, name);
    requireQuota(account.list(this.kind).length, this.limits.countMax, `${this.entity}sPerAccount`);
    const fields = {
      accountId: account.accountId,
      path: pathOf(parameters),
      createdMs: nowMs,
      isDeclared: false,
      inlinePolicies: {},
      attachedPolicyArns: [],
    };
    return [name, fields] as const;
  }

  listAction(
    render: (holder: IdentityRecords[Kind], account: AccountIdentities) => Children,
  ): IamAction {
    return {
      resource: ({ account }) => this.arnOf(account, ''),
      run: (call) => {
        const prefix = pathPrefixOf(call.parameters);
        const holders = call.account.list(this.kind).filter(({ path }) => path.startsWith(prefix));
        return response(this.page(call, holders, render));
      },
    };
  }

  /** Renders one page of entities as `<Users>`, `<Groups>` or `<Roles>`. */
  page(
    { parameters, account }: IamCall,
    holders: readonly IdentityRecords[Kind][],
    render: (holder: IdentityRecords[Kind], account: AccountIdentities) => Children,
  ): Children {
    const nameOf = (holder: HolderRecord): string => describeHolder(holder).name.toLowerCase();
    const elementsOf = (holder: IdentityRecords[Kind]): Children => render(holder, account);
    return pageOf(parameters, holders, nameOf, asMembers(`${this.entity}s`, elementsOf));
  }

  #name({ parameters }: IamCall): string {
    return parameters.requiredText(`${this.entity}Name`, this.limits.existingName);
  }

  #newName({ parameters }: IamCall): string {
    return parameters.requiredText(`${this.entity}Name`, this.limits.newName);
  }
}

export const USERS = new HolderKind('user', 'User');
export const GROUPS = new HolderKind('group', 'Group');
export const ROLES = new HolderKind('role', 'Role');

/** Deletes a user, group or role. @throws QueryError DeleteConflict if it still has policies */
export function deleteHolder({ account }: IamCall, holder: HolderRecord): IamOutcome {
  if (Object.keys(holder.inlinePolicies).length > 0) throw deleteConflict('delete policies');
  if (holder.attachedPolicyArns.length > 0) throw deleteConflict('detach all policies');
  return done(account.remove(holder));
}

export function deleteConflict(step: string): QueryError {
  return new QueryError('DeleteConflict', `Cannot delete entity, must ${step} first.`);
}
