import { QueryError } from '../../query/query-error';
import { asMembers, pageOf } from '../../query/query-page';
import { done, response } from '../iam-action';
import type { IamAction, IamActions } from '../iam-action';
import { attachmentElements } from '../iam-elements';
import { boundaryOf, conditionOf, pathPrefixOf, policyArnOf, requireQuota } from '../iam-input';
import { ATTACHED_POLICIES_MAX } from '../iam-limits';
import type { HolderName } from '../identity-address';
import { GROUPS, ROLES, USERS } from '../policy-holder';
import type { HolderKind } from '../policy-holder';

function attachmentActions(holders: HolderKind<HolderName>): IamActions {
  const { entity, resource } = holders;
  const conditions: IamAction['conditions'] = ({ parameters }) =>
    conditionOf('iam:PolicyARN', parameters.optional('PolicyArn'));
  return {
    [`Attach${entity}Policy`]: {
      resource,
      conditions,
      run(call) {
        const [holder, arn] = [holders.findModifiable(call), policyArnOf(call)];
        call.account.requirePolicy(arn);
        const attached = holder.attachedPolicyArns;
        if (attached.includes(arn)) return done();
        requireQuota(attached.length, ATTACHED_POLICIES_MAX, `PoliciesPer${entity}`);
        return done(call.account.put({ ...holder, attachedPolicyArns: [...attached, arn] }));
      },
    },
    [`Detach${entity}Policy`]: {
      resource,
      conditions,
      run(call) {
        const [holder, arn] = [holders.findModifiable(call), policyArnOf(call)];
        const attachedPolicyArns = holder.attachedPolicyArns.filter((each) => each !== arn);
        if (attachedPolicyArns.length === holder.attachedPolicyArns.length) {
          throw new QueryError('NoSuchEntity', `Policy ${arn} was not found.`);
        }
        return done(call.account.put({ ...holder, attachedPolicyArns }));
      },
    },
    [`ListAttached${entity}Policies`]: {
      resource,
      run(call) {
        const { account, parameters } = call;
        const prefix = pathPrefixOf(parameters);
        const arns = holders
          .find(call)
          .attachedPolicyArns.filter((arn) => account.policy(arn)?.path.startsWith(prefix));
        const render = asMembers('AttachedPolicies', (arn: string) =>
          attachmentElements(arn, account),
        );
        return response(
          pageOf(parameters, arns, (arn) => account.requirePolicy(arn).policyName, render),
        );
      },
    },
  };
}

function boundaryActions(holders: HolderKind<'user' | 'role'>): IamActions {
  const { kind, entity, resource } = holders;
  return {
    [`Put${entity}PermissionsBoundary`]: {
      resource,
      conditions: ({ parameters }) =>
        conditionOf('iam:PermissionsBoundary', parameters.required('PermissionsBoundary')),
      run(call) {
        const holder = holders.findModifiable(call);
        call.parameters.required('PermissionsBoundary');
        const permissionsBoundaryArn = boundaryOf(call.parameters, call.account);
        return done(call.account.put({ ...holder, permissionsBoundaryArn }));
      },
    },
    [`Delete${entity}PermissionsBoundary`]: {
      resource,
      conditions({ account, parameters }) {
        const holder = account.get(kind, parameters.optional(`${entity}Name`) ?? '');
        return conditionOf('iam:PermissionsBoundary', holder?.permissionsBoundaryArn ?? null);
      },
      run(call) {
        const holder = holders.findModifiable(call);
        if (holder.permissionsBoundaryArn === null) {
          throw new QueryError('NoSuchEntity', 'There is no permissions boundary.');
        }
        return done(call.account.put({ ...holder, permissionsBoundaryArn: null }));
      },
    },
  };
}

export const ATTACHMENT_ACTIONS: IamActions = {
  ...attachmentActions(USERS),
  ...attachmentActions(GROUPS),
  ...attachmentActions(ROLES),
  ...boundaryActions(USERS),
  ...boundaryActions(ROLES),
};
