import type { OidcProviderRecord, PolicyRecord, RoleRecord, UserRecord } from '@azimuth/records';

import { QueryError } from '../../query/query-error';
import { asMembers, pageOf } from '../../query/query-page';
import { requireModifiable } from '../account-identities';
import { response, done } from '../iam-action';
import type { IamAction, IamActions, IamCall } from '../iam-action';
import { tagElements } from '../iam-elements';
import { policyArnOf, requireTagCount, tagConditions, tagsOf } from '../iam-input';
import { ROLES, USERS } from '../policy-holder';
import { providerArnOf, requireProvider } from './oidc-provider-actions';
import { findPolicy } from './policy-actions';

type Tagged = UserRecord | RoleRecord | PolicyRecord | OidcProviderRecord;

function actionsOf(
  entity: string,
  resource: IamAction['resource'],
  find: (call: IamCall) => Tagged,
): IamActions {
  const findModifiable = (call: IamCall): Tagged => {
    const record = find(call);
    if ('isDeclared' in record) requireModifiable(record, entity);
    return record;
  };
  return {
    [`Tag${entity}`]: {
      resource,
      conditions: tagConditions,
      run(call) {
        const record = findModifiable(call);
        const tags = { ...record.tags, ...tagsOf(call.parameters) };
        requireTagCount(Object.keys(tags).length);
        return done(call.account.put({ ...record, tags }));
      },
    },
    [`Untag${entity}`]: {
      resource,
      conditions: tagConditions,
      run(call) {
        const record = findModifiable(call);
        const keys = call.parameters.list('TagKeys');
        if (keys.length === 0) throw new QueryError('InvalidInput', 'TagKeys must not be empty.');
        const rest = Object.entries(record.tags).filter(([key]) => !keys.includes(key));
        return done(call.account.put({ ...record, tags: Object.fromEntries(rest) }));
      },
    },
    [`List${entity}Tags`]: {
      resource,
      run(call) {
        const tags = Object.entries(find(call).tags);

        return response(
          pageOf(call.parameters, tags, ([key]) => key, asMembers('Tags', tagElements)),
        );
      },
    },
  };
}

export const TAG_ACTIONS: IamActions = {
  ...actionsOf('User', USERS.resource, USERS.find),
  ...actionsOf('Role', ROLES.resource, ROLES.find),
  ...actionsOf('Policy', policyArnOf, findPolicy),
  ...actionsOf('OpenIDConnectProvider', providerArnOf, requireProvider),
};
