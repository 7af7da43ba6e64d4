/** Finds policies that fail open, because they rely on a condition key that no request has. */
import { malformedPolicy } from '../malformed-policy';
import type { PolicyDocument, Statement } from '../policy-document';
import { conditionsHold } from './condition';
import { isRequestKey } from './condition-keys';

/** Condition keys that only some operations have. A trailing `/` or `:` marks a prefix. */
const OPERATION_KEYS = [
  ...['aws:RequestTag/', 'aws:TagKeys', 'aws:SourceArn', 'aws:SourceAccount'],
  ...['s3:RequestObjectTag/', 's3:RequestObjectTagKeys'],
  ...['iam:PolicyARN', 'iam:PassedToService', 'iam:ResourceTag/'],
  ...['sts:RoleSessionName', 'sts:ExternalId', 'sts:SourceIdentity', 'sts:TransitiveTagKeys'],
  ...['kms:CallerAccount', 'kms:ViaService', 'kms:EncryptionContext:', 'kms:EncryptionContextKeys'],
].map((key) => key.toLowerCase());

/**
 * Condition keys that are correctly absent, as on AWS: no request comes through a VPC or access
 * point, from an organization or another AWS service, or with MFA.
 */
const ABSENT_KEY =
  /^(?:(?:ec2|lambda):.*|aws:(?:calledvia(?:first|last)?|sourcevpce?|vpcsourceip|(?:principal|resource|source)org(?:id|paths)|multifactorauthage)|s3:(?:dataaccesspoint(?:account|arn)|accesspointnetworkorigin|accessgrantsinstancearn))$/;
/** Matches the condition keys for the OIDC token claims that an STS session keeps. */
const SESSION_CLAIM = /:(?:sub|aud)$/;
const NOT_A_PROVIDER = /^(?:aws|s3|iam|sts|kms|https?|jwt|ldap|oidc|saml):/;
const S3_ACTION = /^(?:s3:|[^:]*[*?])/;
const OUR_ACTION = /^(?:(?:s3|iam|sts|kms|admin):|[^:]*[*?])/;

/**
 * Returns the policy's condition keys (in lower case) that Azimuth never sets on a request, and
 * whose absence widens access: it turns a Deny off, or lifts a condition of an Allow.
 */
export function failOpenKeys({ statements }: PolicyDocument): string[] {
  const keys = statements
    .filter((statement) => hasAction(statement, (action) => OUR_ACTION.test(action)))
    .flatMap((statement) => neededKeys(statement).filter((key) => !isSupplied(key, statement)));
  return [...new Set(keys)];
}

/**
 * Rejects a policy that would allow too much because we never supply a condition key that it uses.
 * @throws S3Error MalformedPolicy
 */
export function requireSuppliedKeys(policy: PolicyDocument): PolicyDocument {
  const [key] = failOpenKeys(policy);
  if (key === undefined) return policy;
  throw malformedPolicy(
    `The condition key ${key} is never supplied here, so the policy would allow more than it says.`,
  );
}

function neededKeys({ effect, conditions, resource }: Statement): string[] {
  const isAllow = effect === 'Allow';
  const tested = conditions.filter(
    (each) => conditionsHold([each], () => undefined, !isAllow) === isAllow,
  );
  // A pattern with an unresolved `${variable}` matches nothing. Collect the patterns for which that
  // would widen access, by disabling a Deny or by satisfying a negated condition of an Allow.
  const patterns = [
    ...(isAllow || resource?.isNegated !== false ? [] : resource.patterns),
    ...conditions.flatMap(({ operator, values }) => (operator.isNegated === isAllow ? values : [])),
  ];
  const variables = patterns.flatMap(({ parts }) =>
    parts.filter((part) => part.kind === 'variable'),
  );
  return [...tested, ...variables].map(({ key }) => key);
}

function isSupplied(key: string, statement: Statement): boolean {
  if (isRequestKey(key) || ABSENT_KEY.test(key)) return true;
  if (OPERATION_KEYS.some((each) => (/[/:]$/.test(each) ? key.startsWith(each) : key === each)))
    return true;
  // S3 supplies bucket tags only with attribute-based access control, which is always off here.
  if (key.startsWith('aws:resourcetag/'))
    return !hasAction(statement, (action) => S3_ACTION.test(action));
  const principals = statement.principal?.principals ?? [];
  const urls = principals.flatMap((each) =>
    each.kind === 'federated'
      ? each.provider.replace(/^.*?:oidc-provider\//, '').toLowerCase()
      : [],
  );
  if (urls.length > 0) return urls.some((url) => key.startsWith(`${url}:`));
  // A role's trust policy (it has no Resource) with Principal `*` applies to OIDC tokens from any
  // provider, and sees all their claims. Other policies see only the claims that a session keeps.
  const seesToken =
    statement.resource === null && principals.some(({ kind }) => kind === 'everybody');
  return !NOT_A_PROVIDER.test(key) && (seesToken || SESSION_CLAIM.test(key));
}

function hasAction({ action }: Statement, test: (lowerCaseAction: string) => boolean): boolean {
  return action.isNegated || action.patterns.some(({ source }) => test(source));
}
