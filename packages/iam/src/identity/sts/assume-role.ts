import { assert } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { RoleRecord } from '@azimuth/records';
import { element, optionalElement, textElement } from '@azimuth/s3-protocol';

import type { Conditions } from '../../access/authorize';
import { NO_BUCKET } from '../../access/key-access';
import { managedPolicy } from '../../access/managed-policies';
import { conditionContext } from '../../access/policy/conditions/condition-keys';
import { requireSuppliedKeys } from '../../access/policy/conditions/unsupplied-keys';
import { decideAccess } from '../../access/policy/decide-access';
import { IdentityPolicyIndex } from '../../access/policy/identity-policies';
import { parsePolicyDocument } from '../../access/policy/parse-policy';
import { PolicyCache } from '../../access/policy/policy-cache';
import { namesOf } from '../../access/policy/policy-principal';
import { evaluateTrustPolicy, webIdentityNames } from '../../access/policy/trust-policy';
import { oidcProviderArn, parseIamArn, roleArn, sessionArn } from '../../access/principals/arn';
import {
  compactLineage,
  isRevoked,
  ownLineage,
  withAliases,
} from '../../access/principals/lineage';
import { ANONYMOUS } from '../../access/principals/principal';
import type { Principal } from '../../access/principals/principal';
import { conditionOf } from '../iam/iam-input';
import { ARN, DOCUMENT } from '../iam/iam-limits';
import type { Children } from '../query/query-document';
import { QueryError, validationError } from '../query/query-error';
import type { QueryParameters } from '../query/query-parameters';
import { DURATION_SECONDS_MIN, issueSession, packedPercent } from './session-issuer';
import type { SessionRequest } from './session-issuer';
import { sessionTagConditions, tagsOfRequest, withInheritedTags } from './session-tags';
import type { SessionTags } from './session-tags';
import type { StsAction, StsCall } from './sts-action';
import { claimValues, parseWebIdentityToken, verifyWebIdentityToken } from './web-identity-token';
import type { UnverifiedToken } from './web-identity-token';

const SESSION_NAME = { lengthMin: 2, lengthMax: 64, pattern: /^[\w+=,.@-]*$/ };
const EXTERNAL_ID = { lengthMin: 2, lengthMax: 1_224, pattern: /^[\w+=,.@:/-]*$/ };
const TOKEN = { lengthMin: 4, lengthMax: 20_000 };
const DURATION_SECONDS_DEFAULT = 3_600;
const DURATION_SECONDS_MAX = 43_200;
/** Longest session when the caller is itself a session of a role. */
const CHAINED_SECONDS_MAX = 3_600;
const SESSION_POLICY_LENGTH_MAX = 2_048;
const POLICY_ARNS_MAX = 10;

/** @see https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRole.html */
export const assumeRole: StsAction = async (call) => {
  const { caller, parameters } = call;
  const { arn, sessionName } = commonInputOf(parameters);
  if (caller.kind === 'root') {
    throw new QueryError('AccessDenied', 'Roles may not be assumed by root accounts.');
  }
  const sourceIdentity = sourceIdentityOf(call);
  const ownTags = tagsOfRequest(parameters);
  const conditions: Conditions = {
    'sts:RoleSessionName': [sessionName],
    ...conditionOf('sts:ExternalId', parameters.optionalText('ExternalId', EXTERNAL_ID)),
    ...conditionOf('sts:SourceIdentity', sourceIdentity),
    ...sessionTagConditions(ownTags),
  };
  const tags = withInheritedTags(ownTags, caller.session);
  const role = findRole(call, arn);
  for (const action of actionsFor('sts:AssumeRole', tags)) {
    // A role that does not exist gets the same error as a role that does not trust the caller.
    if (role !== null && trustsCaller({ call, role, conditions, action })) continue;
    const message = `User: ${caller.arn} is not authorized to perform: ${action}`;
    throw new QueryError('AccessDenied', `${message} on resource: ${arn}`);
  }
  assert(role !== null, 'a role that does not exist trusts somebody');
  const claims = sourceIdentity === null ? {} : { 'sts:SourceIdentity': sourceIdentity };
  const isChained = caller.kind === 'assumed-role';
  const elements = await startSession(call, role, { sessionName, claims, ...tags }, isChained);
  return [...elements, optionalElement('SourceIdentity', sourceIdentity)];
};

/** @see https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html */
export const assumeRoleWithWebIdentity: StsAction = async (call) => {
  const { parameters, facts, providers, snapshot } = call;
  const { arn, sessionName } = commonInputOf(parameters);
  const token = parseWebIdentityToken(parameters.requiredText('WebIdentityToken', TOKEN));
  const accountId = parseIamArn(arn)?.accountId ?? '';
  const provider = await providers.issuerOf(token, accountId, snapshot);
  const { issuer, url, subject, audience, tags } = await verifyWebIdentityToken(
    token,
    provider,
    facts.nowMs,
  );
  const role = findRole(call, arn);
  const claims = { [`${url}:sub`]: subject, [`${url}:aud`]: audience };
  const conditions: Conditions = {
    'sts:RoleSessionName': [sessionName],
    ...Object.fromEntries(Object.entries(claims).map(([key, value]) => [key, [value]])),
    [`${url}:oaud`]: [token.payload.aud].flat(),
    ...sessionTagConditions(tags),
  };
  for (const action of actionsFor('sts:AssumeRoleWithWebIdentity', tags)) {
    if (role !== null && trustsProvider(url, token, { call, role, conditions, action })) continue;
    throw new QueryError('AccessDenied', `Not authorized to perform ${action}`);
  }
  assert(role !== null, 'a role that does not exist trusts somebody');
  return [
    ...(await startSession(call, role, { sessionName, claims, ...tags }, false)),
    textElement('SubjectFromWebIdentityToken', subject),
    textElement('Provider', issuer),
    textElement('Audience', audience),
  ];
};

/** The new `sts:SourceIdentity`. It is inherited, so role chaining cannot evade a Deny on it. */
function sourceIdentityOf({ caller, parameters }: StsCall): string | null {
  const inherited = caller.session?.claims['sts:SourceIdentity'] ?? null;
  const asked = parameters.optionalText('SourceIdentity', SESSION_NAME) ?? inherited;
  if (inherited === null || asked === inherited) return asked;
  throw new QueryError('AccessDenied', 'The source identity of a session cannot be changed.');
}

/** Parses the role ARN and session name. Rejects unsupported parameters that affect access. */
function commonInputOf(parameters: QueryParameters) {
  const arn = parameters.requiredText('RoleArn', ARN);
  const sessionName = parameters.requiredText('RoleSessionName', SESSION_NAME);
  if (parameters.structures('ProvidedContexts').length > 0) {
    throw new QueryError('NotImplemented', 'This server does not implement provided contexts.');
  }
  refuseSecondFactor(parameters);
  return { arn, sessionName };
}

/** The actions to authorize: `action`, plus `sts:TagSession` if the new session has any tags. */
function actionsFor(action: string, { tags }: SessionTags): readonly string[] {
  return Object.keys(tags).length === 0 ? [action] : [action, 'sts:TagSession'];
}

interface TrustSources {
  readonly call: StsCall;
  readonly role: RoleRecord;
  readonly conditions: Conditions;
  readonly action: string;
}

/** True if the role trusts the caller or its account, and the caller's own policies allow it. */
function trustsCaller(sources: TrustSources): boolean {
  const { call, role, action } = sources;
  const { caller, snapshot } = call;
  const cache = new PolicyCache();
  const identity = new IdentityPolicyIndex(cache).of(caller, snapshot);
  const names = namesOf(caller, identity.roleArn);
  const context = contextOf(caller, identity.roleArn, sources);
  const trust = evaluateTrustPolicy(role.assumeRolePolicy, { action, names, context });
  if (trust === 'deny' || trust === 'none') return false;
  const isOwn = role.accountId === caller.accountId;
  return decideAccess({
    query: { action: action.toLowerCase(), resource: roleArn(role), context, names },
    identity: identity.policies,
    boundary: identity.boundary,
    session: (caller.session?.policies ?? []).map((text) => cache.compile(text, 'identity')),
    bucketPolicy: parsePolicyDocument(role.assumeRolePolicy, 'trust'),
    isRestricted: false,
    isBucketOwner: isOwn,
    isOwner: isOwn,
    isBucketOwners: true,
    isInitiator: false,
    grant: 'none',
    isOwnerGranted: true,
  });
}

/** True if the role's trust policy allows an OIDC token, which must already be verified. */
function trustsProvider(url: string, token: UnverifiedToken, sources: TrustSources): boolean {
  const { role, action } = sources;
  const names = webIdentityNames(oidcProviderArn({ accountId: role.accountId, url }));
  const [ofRequest, prefix] = [contextOf(ANONYMOUS, null, sources), `${url.toLowerCase()}:`];
  const context: typeof ofRequest = (key) =>
    ofRequest(key) ??
    (key.startsWith(prefix) ? claimValues(token.payload, key.slice(prefix.length)) : undefined);
  return evaluateTrustPolicy(role.assumeRolePolicy, { action, names, context }) === 'allow';
}

function contextOf(
  principal: Principal,
  callerRoleArn: string | null,
  { call, role, conditions, action }: TrustSources,
): ReturnType<typeof conditionContext> {
  const target = { ...NO_BUCKET, arn: roleArn(role) };
  return conditionContext({
    request: { principal, action, target, facts: call.facts, conditions },
    roleArn: callerRoleArn,
    region: call.region,
    resourceAccountId: role.accountId,
    object: null,
    identities: call.snapshot,
  });
}

function findRole({ snapshot }: StsCall, arn: string): RoleRecord | null {
  const parsed = parseIamArn(arn);
  if (parsed?.type !== 'role') return null;
  const role = snapshot.get('role', identityName(parsed.accountId, parsed.name));
  return role !== null && roleArn(role) === arn ? role : null;
}

/** Issues a role session. @throws QueryError for an invalid duration or session policy */
async function startSession(
  call: StsCall,
  role: RoleRecord,
  session: SessionTags & Pick<SessionRequest, 'claims'> & { readonly sessionName: string },
  isChained: boolean,
): Promise<Children> {
  const { parameters } = call;
  const secondsMax = Math.min(role.maxSessionSeconds, isChained ? CHAINED_SECONDS_MAX : Infinity);
  const durationSeconds =
    parameters.optionalInteger('DurationSeconds', DURATION_SECONDS_MIN, DURATION_SECONDS_MAX) ??
    Math.min(DURATION_SECONDS_DEFAULT, secondsMax);
  if (durationSeconds > secondsMax) {
    throw new QueryError(
      'ValidationError',
      secondsMax < role.maxSessionSeconds
        ? 'The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by ' +
            'role chaining.'
        : 'The requested DurationSeconds exceeds the MaxSessionDuration set for this role.',
    );
  }
  const request: SessionRequest = {
    ...session,
    accountId: role.accountId,
    kind: 'assumed-role',
    name: role.roleName,
    entityId: role.roleId,
    ...sessionPoliciesOf(call, role),
    ...originOf(call, role, session.claims),
    durationSeconds,
  };
  return [
    await issueSession(call, request),
    element('AssumedRoleUser', [
      textElement('AssumedRoleId', `${role.roleId}:${session.sessionName}`),
      textElement('Arn', sessionArn(role, session.sessionName)),
    ]),
    optionalElement('PackedPolicySize', packedPercent(request) || null),
  ];
}

/**
 * Lists the principals that a new session derives from: the caller, the role, and whoever wrote its
 * trust policy. If an operator revokes the access of any of them, the session ends.
 */
function originOf(call: StsCall, role: RoleRecord, claims: SessionRequest['claims']) {
  const [{ caller }, revocations] = [call, call.revocations()];
  const own = withAliases(ownLineage(role.roleId, claims, revocations), [roleArn(role)]);
  const lineage = [...(caller.lineage ?? []), ...(role.lineage ?? []), ...own];
  if (isRevoked(lineage, revocations))
    throw new QueryError('AccessDenied', 'An operator has revoked this access to the role.');
  return { lineage: compactLineage(lineage), sourceKey: caller.sourceKey };
}

function sessionPoliciesOf({ parameters, snapshot }: StsCall, role: RoleRecord) {
  const policy = parameters.optionalText('Policy', DOCUMENT);
  const policyArns = parameters.structures('PolicyArns').map((each) => each.required('arn'));
  const isTooLong = (policy?.length ?? 0) > SESSION_POLICY_LENGTH_MAX;
  if (isTooLong || policyArns.length > POLICY_ARNS_MAX)
    throw new QueryError('PackedPolicyTooLarge');
  if (policy !== null) requireSuppliedKeys(parsePolicyDocument(policy, 'identity'));
  for (const arn of policyArns) {
    const accountId = parseIamArn(arn)?.accountId;
    const isUsable = accountId === role.accountId || accountId === 'aws';
    if (!isUsable || managedPolicy(snapshot, arn) === null) {
      throw validationError('PolicyArns', arn, 'name policies of the account of the role');
    }
  }
  return { policies: policy === null ? [] : [policy], policyArns };
}

/** Rejects MFA parameters, which this server does not support. @throws QueryError AccessDenied */
export function refuseSecondFactor(parameters: QueryParameters): void {
  if (parameters.optional('SerialNumber') === null && parameters.optional('TokenCode') === null) {
    return;
  }
  throw new QueryError(
    'AccessDenied',
    'MultiFactorAuthentication failed with invalid MFA one time pass code.',
  );
}
