import {
  ANONYMOUS,
  conditionContext,
  decideAccess,
  evaluateTrustPolicy,
  IdentityPolicyIndex,
  managedPolicy,
  namesOf,
  oidcProviderArn,
  parseIamArn,
  parsePolicyDocument,
  PolicyCache,
  roleArn,
  webIdentityNames,
} from '@azimuth/access';
import type { AccessRequest, Conditions, Principal } from '@azimuth/access';
import { assert } from '@azimuth/common';
import { element, optionalElement, textElement } from '@azimuth/messages';
import type { XmlFragment } from '@azimuth/messages';
import { identityName } from '@azimuth/records';
import type { RoleRecord } from '@azimuth/records';

import { ARN, DOCUMENT } from '../iam/iam-limits';
import { QueryError, validationError } from '../query/query-error';
import type { QueryParameters } from '../query/query-parameters';
import { packedPercent } from './session-issuer';
import type { SessionRequest } from './session-issuer';
import { sessionTagConditions, tagsOfRequest, withInheritedTags } from './session-tags';
import type { SessionTags } from './session-tags';
import { credentialsElement } from './sts-action';
import type { StsAction, StsCall } from './sts-action';
import { parseWebIdentityToken, verifyWebIdentityToken } from './web-identity-token';

const SESSION_NAME = { lengthMin: 2, lengthMax: 64, pattern: /^[\w+=,.@-]*$/ };
const EXTERNAL_ID = { lengthMin: 2, lengthMax: 1_224, pattern: /^[\w+=,.@:/-]*$/ };
const TOKEN = { lengthMin: 4, lengthMax: 20_000 };
const DURATION_SECONDS_MIN = 900;
const DURATION_SECONDS_DEFAULT = 3_600;
const DURATION_SECONDS_MAX = 43_200;
/** Longest session when the caller is itself a session of a role. */
const CHAINED_SECONDS_MAX = 3_600;
const SESSION_POLICY_LENGTH_MAX = 2_048;
const POLICY_ARNS_MAX = 10;

/** @see https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRole.html */
export const assumeRole: StsAction = {
  name: 'AssumeRole',
  isUnsigned: false,
  async run(call) {
    const { caller, parameters } = call;
    const arn = parameters.requiredText('RoleArn', ARN);
    const sessionName = parameters.requiredText('RoleSessionName', SESSION_NAME);
    refuseUnsupported(parameters);
    if (caller === null) throw new QueryError('MissingAuthenticationToken');
    if (caller.kind === 'root') {
      throw new QueryError('AccessDenied', 'Roles may not be assumed by root accounts.');
    }
    const sourceIdentity = parameters.optionalText('SourceIdentity', SESSION_NAME);
    const ownTags = tagsOfRequest(parameters);
    const conditions: Record<string, readonly string[]> = {
      'sts:RoleSessionName': [sessionName],
      ...conditionOf('sts:ExternalId', parameters.optionalText('ExternalId', EXTERNAL_ID)),
      ...conditionOf('sts:SourceIdentity', sourceIdentity),
      ...sessionTagConditions(ownTags),
    };
    const tags = withInheritedTags(ownTags, caller.session);
    const role = findRole(call, arn);
    for (const action of actionsFor('sts:AssumeRole', tags)) {
      // A role that does not exist gets the same error as a role that does not trust the caller.
      if (role !== null && isTrusted(role, caller, { call, conditions, action })) continue;
      throw new QueryError(
        'AccessDenied',
        `User: ${caller.arn} is not authorized to perform: ${action} on resource: ${arn}`,
      );
    }
    assert(role !== null, 'a role that does not exist trusts somebody');
    const isChained = caller.kind === 'assumed-role';
    const secondsMax = isChained
      ? Math.min(role.maxSessionSeconds, CHAINED_SECONDS_MAX)
      : role.maxSessionSeconds;
    const request = sessionOfRole(role, sessionName, { call, secondsMax });
    const claims: Record<string, string> =
      sourceIdentity === null ? {} : { 'sts:SourceIdentity': sourceIdentity };
    const elements = await answerSession(role, { ...request, ...tags, claims }, call);
    return [...elements, optionalElement('SourceIdentity', sourceIdentity)];
  },
};

/** @see https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html */
export const assumeRoleWithWebIdentity: StsAction = {
  name: 'AssumeRoleWithWebIdentity',
  isUnsigned: true,
  async run(call) {
    const { parameters, facts, providers, snapshot } = call;
    const arn = parameters.requiredText('RoleArn', ARN);
    const sessionName = parameters.requiredText('RoleSessionName', SESSION_NAME);
    refuseUnsupported(parameters);
    const token = parseWebIdentityToken(parameters.requiredText('WebIdentityToken', TOKEN));
    const accountId = parseIamArn(arn)?.accountId ?? '';
    const issuer = await providers.issuerOf(token, accountId, snapshot);
    const identity = await verifyWebIdentityToken(token, issuer, facts.nowMs);
    const { url } = identity;
    const role = findRole(call, arn);
    const claims = { [`${url}:sub`]: identity.subject, [`${url}:aud`]: identity.audience };
    const conditions: Conditions = {
      'sts:RoleSessionName': [sessionName],
      ...Object.fromEntries(Object.entries(claims).map(([key, value]) => [key, [value]])),
      ...sessionTagConditions(identity.tags),
    };
    const names = webIdentityNames(oidcProviderArn({ accountId, url }));
    for (const action of actionsFor('sts:AssumeRoleWithWebIdentity', identity.tags)) {
      const verdict =
        role === null
          ? 'none'
          : evaluateTrustPolicy(role.assumeRolePolicy, {
              action,
              names,
              context: contextOf(ANONYMOUS, role, { call, conditions, action }),
            });
      if (verdict !== 'allow') {
        throw new QueryError('AccessDenied', `Not authorized to perform ${action}`);
      }
    }
    assert(role !== null, 'a role that does not exist trusts somebody');
    const secondsMax = role.maxSessionSeconds;
    const request = sessionOfRole(role, sessionName, { call, secondsMax });
    const elements = await answerSession(role, { ...request, ...identity.tags, claims }, call);
    return [
      ...elements,
      textElement('SubjectFromWebIdentityToken', identity.subject),
      textElement('Provider', identity.issuer),
      textElement('Audience', identity.audience),
    ];
  },
};

/** Tags need a separate permission, also the inherited ones. */
function actionsFor(action: string, { tags }: SessionTags): readonly string[] {
  return Object.keys(tags).length === 0 ? [action] : [action, 'sts:TagSession'];
}

interface TrustSources {
  readonly call: StsCall;
  readonly conditions: Conditions;
  readonly action: string;
}

/**
 * The trust policy must name the caller or the caller's account, and no policy of the caller may
 * deny the action.
 */
function isTrusted(role: RoleRecord, caller: Principal, sources: TrustSources): boolean {
  const { snapshot } = sources.call;
  const cache = new PolicyCache();
  const identity = new IdentityPolicyIndex(cache).of(caller, snapshot);
  const names = namesOf(caller, identity.roleArn);
  const { action } = sources;
  const context = contextOf(caller, role, { ...sources, callerRoleArn: identity.roleArn });
  const trust = evaluateTrustPolicy(role.assumeRolePolicy, { action, names, context });
  if (trust === 'deny' || trust === 'none') return false;
  const isOwn = role.accountId === caller.accountId;
  return decideAccess({
    question: { action: action.toLowerCase(), resource: roleArn(role), context, names },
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

function contextOf(
  principal: Principal,
  role: RoleRecord,
  sources: TrustSources & { readonly callerRoleArn?: string | null },
): ReturnType<typeof conditionContext> {
  const { call, conditions, action, callerRoleArn = null } = sources;
  const request: AccessRequest = {
    principal,
    action,
    target: { bucket: null, bucketName: null, key: null, versionId: null, arn: roleArn(role) },
    facts: call.facts,
    conditions,
  };
  return conditionContext({
    request,
    roleArn: callerRoleArn,
    region: call.region,
    resourceAccountId: role.accountId,
    object: null,
  });
}

function findRole({ snapshot }: StsCall, arn: string): RoleRecord | null {
  const parsed = parseIamArn(arn);
  if (parsed?.type !== 'role') return null;
  const role = snapshot.get('role', identityName(parsed.accountId, parsed.name));
  return role !== null && roleArn(role) === arn ? role : null;
}

/** @throws QueryError ValidationError, MalformedPolicyDocument, PackedPolicyTooLarge */
function sessionOfRole(
  role: RoleRecord,
  sessionName: string,
  { call, secondsMax }: { readonly call: StsCall; readonly secondsMax: number },
): Omit<SessionRequest, 'claims' | keyof SessionTags> {
  const { parameters, snapshot, facts } = call;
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
  const policy = parameters.optionalText('Policy', DOCUMENT);
  const policyArns = parameters.structures('PolicyArns').map((each) => each.required('arn'));
  const isTooLong = (policy?.length ?? 0) > SESSION_POLICY_LENGTH_MAX;
  if (isTooLong || policyArns.length > POLICY_ARNS_MAX)
    throw new QueryError('PackedPolicyTooLarge');
  if (policy !== null) parsePolicyDocument(policy, 'identity');
  for (const arn of policyArns) {
    const accountId = parseIamArn(arn)?.accountId;
    const isUsable = accountId === role.accountId || accountId === 'aws';
    if (!isUsable || managedPolicy(snapshot, arn) === null) {
      throw validationError('PolicyArns', arn, 'name policies of the account of the role');
    }
  }
  return {
    accountId: role.accountId,
    kind: 'assumed-role',
    name: role.roleName,
    entityId: role.roleId,
    sessionName,
    policies: policy === null ? [] : [policy],
    policyArns,
    nowMs: facts.nowMs,
    durationSeconds,
  };
}

async function answerSession(
  role: RoleRecord,
  request: SessionRequest,
  call: StsCall,
): Promise<readonly (XmlFragment | null)[]> {
  const credentials = await call.issue(request);
  const { sessionName } = request;
  const sessionArn = `arn:aws:sts::${role.accountId}:assumed-role/${role.roleName}/${sessionName}`;
  const percent = packedPercent(request);
  return [
    credentialsElement(credentials),
    element('AssumedRoleUser', [
      textElement('AssumedRoleId', `${role.roleId}:${sessionName}`),
      textElement('Arn', sessionArn),
    ]),
    percent === 0 ? null : textElement('PackedPolicySize', percent),
  ];
}

/**
 * Refuses unsupported parameters that would change what a session may do, instead of ignoring them.
 */
function refuseUnsupported(parameters: QueryParameters): void {
  if (parameters.structures('ProvidedContexts').length > 0) {
    throw new QueryError('NotImplemented', 'This server does not implement provided contexts.');
  }
  refuseSecondFactor(parameters);
}

/**
 * @throws QueryError AccessDenied for a request with a second factor, because this server has none.
 */
export function refuseSecondFactor(parameters: QueryParameters): void {
  if (parameters.optional('SerialNumber') === null && parameters.optional('TokenCode') === null) {
    return;
  }
  throw new QueryError(
    'AccessDenied',
    'MultiFactorAuthentication failed with invalid MFA one time pass code.',
  );
}

function conditionOf(key: string, value: string | null): Conditions {
  return value === null ? {} : { [key]: [value] };
}
