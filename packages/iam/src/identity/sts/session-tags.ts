import { dictionaryOf } from '@azimuth/common';
import * as z from 'zod';

import type { Conditions } from '../../access/authorize';
import type { PrincipalSession } from '../../access/principals/principal';
import { requestTags } from '../../access/request-tags';
import { TAG_KEY, TAG_VALUE, TAGS_MAX } from '../iam/iam-limits';
import { QueryError } from '../query/query-error';
import type { QueryErrorCode } from '../query/query-error';
import type { QueryParameters, TextRule } from '../query/query-parameters';

/**
 * The tags of a session. `aws:PrincipalTag` contains them while the session lasts.
 *
 * @see https://docs.aws.amazon.com/IAM/latest/UserGuide/id_session-tags.html
 */
export type SessionTags = Pick<PrincipalSession, 'tags' | 'transitiveTagKeys'>;

/** Returns the tags of an AssumeRole request. @throws QueryError ValidationError */
export function tagsOfRequest(parameters: QueryParameters): SessionTags {
  const tags = parameters
    .structures('Tags')
    .map((each) => [each.required('Key'), each.required('Value')] as const);
  return checkedTags(tags, parameters.list('TransitiveTagKeys'), 'ValidationError');
}

const CLAIM = 'https://aws.amazon.com/tags';
const FLAT_TAG = `${CLAIM}/principal_tags/`;
const FLAT_TRANSITIVE = `${CLAIM}/transitive_tag_keys`;

const tagValue = z.union([z.string(), z.tuple([z.string()]).transform(([value]) => value)]);
const tagKeys = z.union([z.string().transform((key) => [key]), z.array(z.string())]);
const claimsSchema = z.object({
  [CLAIM]: z
    .object({
      principal_tags: dictionaryOf(z.string(), tagValue).default({}),
      transitive_tag_keys: tagKeys.default([]),
    })
    .default({ principal_tags: {}, transitive_tag_keys: [] }),
  [FLAT_TRANSITIVE]: tagKeys.default([]),
});
const flatTagsSchema = dictionaryOf(z.string(), tagValue);

/**
 * Returns the tags of a verified token. One claim contains all of them, or each tag has its own
 * claim. The second form is for providers without nested claims.
 *
 * @throws QueryError InvalidIdentityToken
 */
export function tagsOfToken(payload: Readonly<Record<string, unknown>>): SessionTags {
  const claims = claimsSchema.safeParse(payload);
  const flat = flatTagsSchema.safeParse(
    Object.fromEntries(Object.entries(payload).filter(([name]) => name.startsWith(FLAT_TAG))),
  );
  if (!claims.success || !flat.success) {
    throw new QueryError('InvalidIdentityToken', `The claim ${CLAIM} is malformed.`);
  }
  const { [CLAIM]: nested, [FLAT_TRANSITIVE]: flatKeys } = claims.data;
  const tags = [
    ...Object.entries(nested.principal_tags),
    ...Object.entries(flat.data).map(([name, value]) => [name.slice(FLAT_TAG.length), value]),
  ] as [string, string][];
  return checkedTags(tags, [...nested.transitive_tag_keys, ...flatKeys], 'InvalidIdentityToken');
}

/** Checks the tags. Keys that differ only in letter case are the same key. */
function checkedTags(
  tags: readonly (readonly [string, string])[],
  transitiveTagKeys: readonly string[],
  code: QueryErrorCode,
): SessionTags {
  const keys = new Set(tags.map(([key]) => key.toLowerCase()));
  const hasText = tags.every(([key, value]) => isText(key, TAG_KEY) && isText(value, TAG_VALUE));
  const problems: readonly (readonly [boolean, string])[] = [
    [Math.max(tags.length, transitiveTagKeys.length) > TAGS_MAX, `More than ${TAGS_MAX} tags.`],
    [!hasText, 'Keys have 1 to 128 characters, values up to 256: letters, digits, _.:/=+-@.'],
    [[...keys].some((key) => key.startsWith('aws:')), 'Tag keys must not begin with aws:.'],
    [keys.size < tags.length, 'Duplicate tag keys found. Tag keys are case insensitive.'],
    [
      !transitiveTagKeys.every((key) => keys.has(key.toLowerCase())),
      'Transitive tag keys must be keys of the tags of the request.',
    ],
  ];
  const problem = problems.find(([isBroken]) => isBroken);
  if (problem !== undefined) throw new QueryError(code, problem[1]);
  return { tags: Object.fromEntries(tags), transitiveTagKeys };
}

function isText(text: string, { lengthMin = 1, lengthMax, pattern = /^/ }: TextRule): boolean {
  return text.length >= lengthMin && text.length <= lengthMax && pattern.test(text);
}

/**
 * Adds the calling session's transitive tags, which an AssumeRole request cannot override.
 *
 * @throws QueryError ValidationError
 */
export function withInheritedTags(own: SessionTags, caller: PrincipalSession | null): SessionTags {
  const keys = new Set(caller?.transitiveTagKeys.map((key) => key.toLowerCase()));
  const inherited = Object.entries(caller?.tags ?? {}).filter(([key]) =>
    keys.has(key.toLowerCase()),
  );
  if (Object.keys(own.tags).some((key) => keys.has(key.toLowerCase()))) {
    throw new QueryError('ValidationError', 'Tags of the calling session cannot be overridden.');
  }
  return {
    tags: { ...Object.fromEntries(inherited), ...own.tags },
    transitiveTagKeys: [...inherited.map(([key]) => key), ...own.transitiveTagKeys],
  };
}

export function sessionTagConditions({ tags, transitiveTagKeys }: SessionTags): Conditions {
  return {
    ...requestTags(tags),
    ...(transitiveTagKeys.length === 0 ? {} : { 'sts:TransitiveTagKeys': transitiveTagKeys }),
  };
}
