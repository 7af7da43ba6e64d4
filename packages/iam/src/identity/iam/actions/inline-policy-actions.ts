import { lookUp } from '@azimuth/common';
import { textElement } from '@azimuth/s3-protocol';

import { textList } from '../../query/query-document';
import type { Children } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { pageOf } from '../../query/query-page';
import { done, response } from '../iam-action';
import type { IamActions } from '../iam-action';
import { documentElement } from '../iam-elements';
import { documentOf, policyNameOf, requireDocumentLength } from '../iam-input';
import { describeHolder } from '../identity-address';
import type { HolderName, HolderRecord } from '../identity-address';
import { GROUPS, ROLES, USERS } from '../policy-holder';
import type { HolderKind } from '../policy-holder';

function actionsOf(holders: HolderKind<HolderName>): IamActions {
  const { entity, resource, limits } = holders;
  return {
    [`Put${entity}Policy`]: {
      resource,
      run(call) {
        const [holder, name] = [holders.findModifiable(call), policyNameOf(call)];
        const document = documentOf(call.parameters, limits.policyLengthMax);
        const inlinePolicies = { ...holder.inlinePolicies, [name]: document };
        requireDocumentLength(Object.values(inlinePolicies).join(''), limits.policyLengthMax);
        return done(call.account.put({ ...holder, inlinePolicies }));
      },
    },
    [`Get${entity}Policy`]: {
      resource,
      run(call) {
        const [holder, name] = [holders.find(call), policyNameOf(call)];
        return response([
          textElement(`${entity}Name`, describeHolder(holder).name),
          textElement('PolicyName', name),
          documentElement('PolicyDocument', requirePolicy(holder, name)),
        ]);
      },
    },
    [`List${entity}Policies`]: {
      resource,
      run(call) {
        const names = Object.keys(holders.find(call).inlinePolicies);
        const render = (items: readonly string[]): Children => [textList('PolicyNames', items)];
        return response(pageOf(call.parameters, names, (name) => name, render));
      },
    },
    [`Delete${entity}Policy`]: {
      resource,
      run(call) {
        const [holder, name] = [holders.findModifiable(call), policyNameOf(call)];
        requirePolicy(holder, name);
        const rest = Object.entries(holder.inlinePolicies).filter(([each]) => each !== name);
        return done(call.account.put({ ...holder, inlinePolicies: Object.fromEntries(rest) }));
      },
    },
  };
}

function requirePolicy(holder: HolderRecord, name: string): string {
  const document = lookUp(holder.inlinePolicies, name);
  if (document !== undefined) return document;
  throw new QueryError('NoSuchEntity', `The policy with name ${name} cannot be found.`);
}

export const INLINE_POLICY_ACTIONS: IamActions = {
  ...actionsOf(USERS),
  ...actionsOf(GROUPS),
  ...actionsOf(ROLES),
};
