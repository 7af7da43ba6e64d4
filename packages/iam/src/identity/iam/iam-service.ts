import type { ClusterView, IdentitySnapshot } from '@azimuth/cluster-client';
import { hasApplyVersion, LINEAGE_APPLY_VERSION } from '@azimuth/records';

import type { Authorizer } from '../../access/authorize';
import { NO_BUCKET } from '../../access/key-access';
import { controlSenderOf } from '../../access/principals/sender';
import type { Children } from '../query/query-document';
import { QueryError } from '../query/query-error';
import type { QueryCall, QueryService } from '../query/query-service';
import { AccountIdentities } from './account-identities';
import type { IamAction, IamCall, IamOutcome } from './iam-action';
import { IAM_ACTIONS } from './iam-actions';
import type { IdentityCommitter } from './identity-committer';

export interface IamServiceOptions extends Pick<
  IamCall,
  'random' | 'rootKey' | 'allowsHttpProviders' | 'operatorAccountId'
> {
  readonly committer: IdentityCommitter;
  readonly authorizer: Authorizer;
  readonly view: Pick<ClusterView, 'map'>;
}

/** The IAM query API. Actions are pure functions. This service commits their changes. */
export function iamService(options: IamServiceOptions): QueryService {
  return {
    name: 'iam',
    version: '2010-05-08',
    namespace: 'https://iam.amazonaws.com/doc/2010-05-08/',
    unsignedActions: [],
    handlerOf(name) {
      const action = IAM_ACTIONS.get(name);
      return action && ((call) => serve(`iam:${name}`, action, call, options));
    },
  };
}

/** Authorizes, runs and commits an IAM action. @throws QueryError AccessDenied, worded as on AWS */
async function serve(
  permission: string,
  action: IamAction,
  { caller, parameters, facts, signal }: QueryCall,
  { committer, authorizer, view, ...tools }: IamServiceOptions,
): Promise<Children | null> {
  const storesLineage = hasApplyVersion(view.map().settings, LINEAGE_APPLY_VERSION);
  // Only the signature decides which account's identities are used. No parameter can change this.
  const callOn = (snapshot: IdentitySnapshot): IamCall => {
    const account = new AccountIdentities(snapshot, caller.accountId);
    return { ...tools, caller, parameters, account, storesLineage, nowMs: facts.nowMs };
  };
  const call = callOn(committer.view.identities());
  const arn = action.resource(call);
  const isAllowed = await authorizer.isAllowed({
    principal: caller,
    action: permission,
    target: { ...NO_BUCKET, arn },
    facts,
    conditions: action.conditions?.(call) ?? {},
  });
  if (!isAllowed) {
    const message = `User: ${caller.arn} is not authorized to perform: ${permission}`;
    throw new QueryError('AccessDenied', `${message} on resource: ${arn}`);
  }
  const plan = (snapshot: IdentitySnapshot): IamOutcome => {
    const outcome = action.run(callOn(snapshot));
    if (outcome.changes.length > 0) parameters.refuseUnknown();
    return outcome;
  };
  return (await committer.commit(plan, signal, controlSenderOf(caller))).result;
}
