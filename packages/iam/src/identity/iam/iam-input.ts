import type { Conditions } from '../../access/authorize';
import { requireSuppliedKeys } from '../../access/policy/conditions/unsupplied-keys';
import { parsePolicyDocument } from '../../access/policy/parse-policy';
import { requestTags, tagKeys } from '../../access/request-tags';
import { QueryError } from '../query/query-error';
import type { QueryParameters } from '../query/query-parameters';
import type { AccountIdentities } from './account-identities';
import type { IamCall } from './iam-action';
import {
  ARN,
  DOCUMENT,
  PATH,
  PATH_PREFIX,
  POLICY_NAME,
  TAG_KEY,
  TAG_VALUE,
  TAGS_MAX,
} from './iam-limits';

export function pathOf(parameters: QueryParameters): string {
  return parameters.optionalText('Path', PATH) ?? '/';
}

export function pathPrefixOf(parameters: QueryParameters): string {
  return parameters.optionalText('PathPrefix', PATH_PREFIX) ?? '/';
}

export function policyArnOf({ parameters }: IamCall): string {
  return parameters.requiredText('PolicyArn', ARN);
}

export function policyNameOf({ parameters }: IamCall): string {
  return parameters.requiredText('PolicyName', POLICY_NAME);
}

/**
 * Returns the policy document in a request, after a check that the evaluator can read it.
 *
 * @throws QueryError ValidationError, LimitExceeded; S3Error MalformedPolicy.
 */
export function documentOf(parameters: QueryParameters, lengthMax: number): string {
  const document = parameters.requiredText('PolicyDocument', DOCUMENT);
  requireDocumentLength(document, lengthMax);
  requireSuppliedKeys(parsePolicyDocument(document, 'identity'));
  return document;
}

export function requireDocumentLength(documents: string, lengthMax: number): void {
  if (documents.replaceAll(/\s/g, '').length <= lengthMax) return;
  throw new QueryError('LimitExceeded', `Cannot exceed quota for PolicySize: ${lengthMax}`);
}

/** Parses the `Tags` parameter. @throws QueryError ValidationError, InvalidInput, LimitExceeded */
export function tagsOf(parameters: QueryParameters): Readonly<Record<string, string>> {
  const tags = new Map<string, readonly [string, string]>();
  for (const each of parameters.structures('Tags')) {
    const key = each.requiredText('Key', TAG_KEY);
    if (key.toLowerCase().startsWith('aws:')) {
      throw new QueryError('InvalidInput', 'Tag keys must not begin with aws:.');
    }
    // Reject keys that differ only in case, because policy conditions could not tell them apart.
    if (tags.has(key.toLowerCase())) {
      throw new QueryError(
        'InvalidInput',
        'Duplicate tag keys found. Tag keys are case insensitive.',
      );
    }
    tags.set(key.toLowerCase(), [key, each.requiredText('Value', TAG_VALUE)]);
  }
  requireTagCount(tags.size);
  return Object.fromEntries(tags.values());
}

export function requireTagCount(count: number): void {
  if (count <= TAGS_MAX) return;
  throw new QueryError(
    'LimitExceeded',
    `The number of tags has reached the maximum of ${TAGS_MAX}.`,
  );
}

/** Requires that the quota allows one more item. @throws QueryError LimitExceeded */
export function requireQuota(count: number, max: number, quota: string): void {
  if (count < max) return;
  throw new QueryError('LimitExceeded', `Cannot exceed quota for ${quota}: ${max}`);
}

/** The permissions boundary of a request; null without one. @throws QueryError NoSuchEntity */
export function boundaryOf(parameters: QueryParameters, account: AccountIdentities): string | null {
  const arn = parameters.optionalText('PermissionsBoundary', ARN);
  if (arn !== null) account.requirePolicy(arn);
  return arn;
}

/**
 * Condition keys for a new entity: `iam:PermissionsBoundary`, `aws:RequestTag/…`, `aws:TagKeys`.
 */
export function creationConditions(call: IamCall): Conditions {
  const boundary = call.parameters.optional('PermissionsBoundary');
  return { ...tagConditions(call), ...conditionOf('iam:PermissionsBoundary', boundary) };
}

export function tagConditions({ parameters }: IamCall): Conditions {
  const tags = parameters
    .structures('Tags')
    .map((each) => [each.optional('Key') ?? '', each.optional('Value') ?? ''] as const);
  return {
    ...requestTags(Object.fromEntries(tags)),
    ...tagKeys([...tags.map(([key]) => key), ...parameters.list('TagKeys')]),
  };
}

/** Builds a policy condition context with one key, or an empty one if `value` is null. */
export function conditionOf(key: string, value: string | null): Conditions {
  return value === null ? {} : { [key]: [value] };
}
