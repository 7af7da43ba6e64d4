import { scopesOf } from './action-scopes';
import { requireSuppliedKeys } from './conditions/unsupplied-keys';
import { malformedPolicy } from './malformed-policy';
import { parsePolicyDocument } from './parse-policy';
import type { PolicyDocument, Statement } from './policy-document';
import { matchesPattern, parsePattern } from './policy-pattern';
import type { PolicyPrincipal } from './policy-principal';
import type { ActionScope } from './s3-actions';
import { S3_CONDITION_KEYS } from './s3-actions';

/**
 * Parses the policy of a PutBucketPolicy request, and validates it for this bucket (P-4).
 *
 * @param isKnown tells if a principal exists. Must accept `*`, services and identity providers.
 * @throws S3Error MalformedPolicy
 */
export function parseBucketPolicy(
  text: string,
  bucketName: string,
  isKnown: (principal: PolicyPrincipal) => boolean,
): PolicyDocument {
  const policy = parsePolicyDocument(text, 'resource');
  for (const statement of policy.statements) {
    const actions = statement.action.patterns.map(({ source }) => scopesOf(source));
    if (actions.some((scopes) => scopes.length === 0)) {
      throw malformedPolicy('Policy has invalid action');
    }
    requireConditionKeys(statement);
    requireResources(statement, actions, bucketName);
    if (statement.principal?.principals.every(isKnown) !== true) {
      throw malformedPolicy('Invalid principal in policy');
    }
  }
  return requireSuppliedKeys(policy);
}

function requireConditionKeys({ conditions }: Statement): void {
  for (const { key } of conditions) {
    if (!key.startsWith('s3:')) continue;
    const slash = key.indexOf('/');
    const name = key.slice(3, slash < 0 ? undefined : slash + 1);
    if (!S3_CONDITION_KEYS.has(name)) throw malformedPolicy('Policy has an invalid condition key');
  }
}

const RESOURCE_PREFIX = 'arn:aws:s3:::';

/** True when each resource of a bucket policy names this bucket, as PutBucketPolicy requires. */
export function isPolicyFor({ statements }: PolicyDocument, bucketName: string): boolean {
  const patterns = statements.flatMap(({ resource }) => resource?.patterns ?? []);
  return patterns.every(({ source }) => namesBucket(source, bucketName));
}

function namesBucket(resource: string, bucketName: string): boolean {
  const [name = ''] = resource.slice(RESOURCE_PREFIX.length).split('/', 1);
  const pattern = parsePattern(name, { wildcards: true, variables: false });
  return (
    resource.startsWith(RESOURCE_PREFIX) && matchesPattern(pattern, bucketName, () => undefined)
  );
}

function requireResources(
  { action, resource }: Statement,
  actions: readonly (readonly ActionScope[])[],
  bucketName: string,
): void {
  const scopes = new Set<ActionScope>();
  for (const { source } of resource?.patterns ?? []) {
    if (!namesBucket(source, bucketName)) throw malformedPolicy('Policy has invalid resource');
    const path = source.slice(RESOURCE_PREFIX.length);
    const slash = path.indexOf('/');
    if (slash < 0) scopes.add('bucket');
    if (slash >= 0 || path.includes('*')) scopes.add('object');
  }
  if (action.isNegated || resource?.isNegated === true) return;
  for (const wanted of actions) {
    if (!wanted.some((scope) => scopes.has(scope))) {
      throw malformedPolicy('Action does not apply to any resource(s) in statement');
    }
  }
}
