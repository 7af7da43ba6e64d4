import { identityName } from '@azimuth/records';
import { textElement } from '@azimuth/s3-protocol';

import { NO_BUCKET } from '../../access/key-access';
import { ACCESS_KEY_ID } from '../iam/iam-limits';
import { QueryError } from '../query/query-error';
import type { QueryService } from '../query/query-service';
import { assumeRole, assumeRoleWithWebIdentity, refuseSecondFactor } from './assume-role';
import { DURATION_SECONDS_MIN, issueSession } from './session-issuer';
import type { StsAction, StsServiceOptions } from './sts-action';

const USER_SECONDS_DEFAULT = 43_200;
const USER_SECONDS_MAX = 129_600;
/** Maximum duration of a root session, as on AWS. */
const ROOT_SECONDS_MAX = 3_600;

export function stsService(options: StsServiceOptions): QueryService {
  const { view } = options.committer;
  return {
    name: 'sts',
    version: '2011-06-15',
    namespace: 'https://sts.amazonaws.com/doc/2011-06-15/',
    unsignedActions: ['AssumeRoleWithWebIdentity'],
    handlerOf(name) {
      const action = STS_ACTIONS.get(name);
      return action && ((call) => action({ ...options, ...call, snapshot: view.identities() }));
    },
  };
}

/** Every caller may ask for their own identity, without a permission. */
const getCallerIdentity: StsAction = ({ caller }) =>
  Promise.resolve([
    textElement('UserId', caller.userId),
    textElement('Account', caller.accountId),
    textElement('Arn', caller.arn),
  ]);

const getSessionToken: StsAction = async (call) => {
  const { caller, parameters, snapshot } = call;
  refuseSecondFactor(parameters);
  // A session must not issue another: it could extend itself and shed its session policies.
  if (caller.session !== null || caller.kind === 'assumed-role') {
    throw new QueryError('AccessDenied', 'Cannot call GetSessionToken with session credentials');
  }
  const isRoot = caller.kind === 'root';
  const asked = parameters.optionalInteger(
    'DurationSeconds',
    DURATION_SECONDS_MIN,
    USER_SECONDS_MAX,
  );
  const user = isRoot
    ? null
    : snapshot.get('user', identityName(caller.accountId, caller.userName ?? ''));
  const credentials = await issueSession(call, {
    accountId: caller.accountId,
    kind: isRoot ? 'root' : 'user',
    name: user?.userName ?? null,
    entityId: user?.userId ?? null,
    sessionName: null,
    policies: [],
    policyArns: [],
    claims: {},
    tags: {},
    transitiveTagKeys: [],
    lineage: caller.lineage,
    sourceKey: caller.sourceKey,
    durationSeconds: Math.min(asked ?? USER_SECONDS_DEFAULT, isRoot ? ROOT_SECONDS_MAX : Infinity),
  });
  return [credentials];
};

const getAccessKeyInfo: StsAction = async ({
  caller,
  parameters,
  facts,
  snapshot,
  authorizer,
  root,
}) => {
  const accessKeyId = parameters.requiredText('AccessKeyId', ACCESS_KEY_ID);
  const [action, target] = ['sts:GetAccessKeyInfo', { ...NO_BUCKET, arn: '*' }];
  if (!(await authorizer.isAllowed({ principal: caller, action, target, facts }))) {
    throw new QueryError(
      'AccessDenied',
      `User: ${caller.arn} is not authorized to perform: ${action}`,
    );
  }
  const key = accessKeyId === root.accessKeyId ? root : snapshot.get('access-key', accessKeyId);
  if (key === null) throw new QueryError('ValidationError', 'The AccessKeyId is not known.');
  return [textElement('Account', key.accountId)];
};

export const STS_ACTIONS: ReadonlyMap<string, StsAction> = new Map([
  ['AssumeRole', assumeRole],
  ['AssumeRoleWithWebIdentity', assumeRoleWithWebIdentity],
  ['GetCallerIdentity', getCallerIdentity],
  ['GetSessionToken', getSessionToken],
  ['GetAccessKeyInfo', getAccessKeyInfo],
]);
