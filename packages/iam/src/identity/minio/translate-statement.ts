/**
 * T1 A policy statement translated from MinIO never allows more than the original. Whatever cannot
 *    be translated makes an Allow narrower and a Deny wider, and is reported.
 * T2 The output does not depend on the order of lists, which varies between MinIO's exports.
 */
import { dictionaryOf } from '@azimuth/common';
import * as z from 'zod';

import { IMPLIED_KEY } from '../../access/authorize';
import { S3_ACTIONS } from '../../access/policy/s3-actions';
import { COUNTERPARTS, IDLE_ACTIONS, IMPLIED_ACL_ACTIONS, IMPLIED_ACTIONS } from './minio-actions';
import type { Counterpart, Scope } from './minio-actions';
import {
  bucketPatterns,
  knownPart,
  matches,
  objectPatterns,
  withOurVariables,
} from './minio-patterns';
import { translateCondition } from './translate-conditions';
import type { Condition } from './translate-conditions';

export const ARN_PREFIX = 'arn:aws:s3:::';

/** The kind of policy being translated, and the callback that receives its problems. */
export type Use = { readonly report: (problem: string) => void } & (
  { readonly kind: 'user' | 'session' } | { readonly kind: 'bucket'; readonly bucket: string }
);

/** A MinIO policy statement translated to AWS semantics, for a single action. */
export interface Rule {
  readonly effect: 'Allow' | 'Deny';
  /** The action with its service prefix, such as `s3:GetObject`. */
  readonly action: string;
  readonly scope: Scope;
  /** True for `NotResource`. */
  readonly isNegated: boolean;
  /** ARNs; at least one. */
  readonly resources: readonly string[];
  readonly conditions: readonly Condition[];
}

const value = z.union([z.string(), z.number(), z.boolean()]).transform(String);
/** Parses one value or a list, deduplicated and sorted for a stable translation (T2). */
const list = z
  .union([value, z.array(value)])
  .transform((values) => [...new Set([values].flat())].sort());
const optionalList = list.nullish().transform((values) => values ?? []);

type Statement = z.infer<typeof statementSchema>;
const statementSchema = z
  .strictObject({
    Sid: z.string().optional(),
    Effect: z.enum(['Allow', 'Deny']),
    Principal: z.union([z.literal('*'), z.strictObject({ AWS: list })]).optional(),
    Action: optionalList,
    NotAction: optionalList,
    Resource: optionalList,
    NotResource: optionalList,
    Condition: dictionaryOf(z.string(), dictionaryOf(z.string(), list)).nullish(),
  })
  .refine(({ Action, NotAction }) => (Action.length === 0) !== (NotAction.length === 0))
  .refine(({ Resource, NotResource }) => Resource.length === 0 || NotResource.length === 0);

/**
 * Translates a MinIO policy statement. A malformed Allow is skipped. Any other malformed statement
 * returns null to reject the whole policy, because skipping a Deny would widen access.
 */
export function translateStatement(input: unknown, use: Use): Rule[] | null {
  const statement = statementSchema.safeParse(input).data;
  if (statement === undefined) {
    if (!z.object({ Effect: z.literal('Allow') }).safeParse(input).success) return null;
    use.report('an Allow has fields that are unknown or malformed, and grants nothing');
    return [];
  }
  if (use.kind === 'bucket' && !isForAnonymous(statement)) {
    use.report('a statement for named principals is left out; it has no effect in MinIO');
    return [];
  }
  const targets = new Map<Scope, Target | null>();
  return counterpartsOf(statement, use).flatMap(({ action, scope }) => {
    if (!targets.has(scope)) targets.set(scope, targetOf(statement, scope, use));
    const target = targets.get(scope);
    const conditions = target && conditionsOf(statement, action, use);
    if (target == null || conditions == null) return [];
    return [{ effect: statement.Effect, action: `s3:${action}`, scope, ...target, conditions }];
  });
}

/** True if MinIO's matching applies the statement to anonymous callers, whose name is empty. */
function isForAnonymous({ Principal }: Statement): boolean {
  return Principal === '*' || Principal?.AWS.some((name) => /^\**(?:\?|$)/.test(name)) === true;
}

function counterpartsOf(statement: Statement, use: Use): readonly Counterpart[] {
  const { Effect, Action, NotAction } = statement;
  const covers = (name: string): boolean =>
    Action.length > 0 ? isListed(Action, name) : !isListed(NotAction, name);
  const found = COUNTERPARTS.filter(({ action, allowedBy, deniedBy }) => {
    if (use.kind === 'bucket') {
      // When an anonymous caller deletes a version, MinIO checks only `DeleteObject`. So use
      // `allowedBy`, which lists just that action, even for a Deny.
      const names = action === 'DeleteObjectVersion' ? allowedBy : deniedBy;
      return S3_ACTIONS.has(`s3:${action}`) && names.some(covers);
    }
    return (Effect === 'Allow' ? allowedBy : deniedBy).some(covers);
  });
  if (Effect === 'Deny') {
    if (covers('ListBucket') !== covers('ListBucketVersions'))
      use.report(
        'a Deny of only one of s3:ListBucket and s3:ListBucketVersions stops the listing of versions; MinIO needs both for that',
      );
    return found;
  }
  for (const pattern of Action) {
    if (pattern !== '*' && KNOWN_ACTIONS.some((name) => isListed([pattern], name))) continue;
    const foreign = pattern.startsWith('s3:') ? pattern : 'actions outside S3, such as admin:*,';
    use.report(`${foreign} cannot be granted`);
  }
  if (use.kind !== 'session' || covers('DeleteObjectVersion')) return found;
  if (covers('DeleteObject'))
    use.report(
      'the session policy allows s3:DeleteObject without s3:DeleteObjectVersion, so versions cannot be deleted, as in the last releases of MinIO',
    );
  return found.filter(({ action }) => action !== 'DeleteObjectVersion');
}

const KNOWN_ACTIONS = [...COUNTERPARTS.flatMap(({ allowedBy }) => allowedBy), ...IDLE_ACTIONS];

/** True if a pattern covers the action. In MinIO, `s3:GetObjectVersion` implies `s3:GetObject`. */
function isListed(patterns: readonly string[], name: string): boolean {
  if (name === 'GetObject' && patterns.includes('s3:GetObjectVersion')) return true;
  return patterns.some((pattern) => matches(pattern, `s3:${name}`));
}

type Target = Pick<Rule, 'isNegated' | 'resources'>;

/** Translates a statement's resources of one kind, such as buckets. Null if it covers none. */
function targetOf(statement: Statement, scope: Scope, use: Use): Target | null {
  const { Effect, Resource, NotResource } = statement;
  const isNegated = NotResource.length > 0;
  // The translation must never grant more than MinIO did (T1). So its patterns may match extra
  // resources only where that reduces access: in a Deny's `Resource` or an Allow's `NotResource`.
  const mayGrow = (Effect === 'Deny') !== isNegated;
  const listed = isNegated ? NotResource : Resource.length > 0 ? Resource : ['*'];
  const patterns = listed.flatMap((resource) => {
    const { pattern, isExact } = readResource(resource, use);
    if (!isExact) use.report(`the resource ${resource} cannot be translated; ${lossOf(Effect)}`);
    if (!isExact && !mayGrow) return [];
    if (scope !== 'contents') return patternsOf(pattern, scope, use);
    // Append `/*` to bucket patterns to match their objects. An inner wildcard then matches too
    // much: `a*b/*` covers key `b/x` in bucket `a`. Drop such patterns if that could widen access.
    return patternsOf(pattern, 'bucket', use)
      .filter((bucket) => mayGrow || !/[*?](?!$)/.test(bucket))
      .map((bucket) => (bucket === '*' ? bucket : `${bucket}/*`));
  });
  const whole = use.kind === 'bucket' ? `${use.bucket}${scope === 'bucket' ? '' : '/*'}` : '*';
  if (scope === 'service' && use.kind === 'bucket') return null;
  if (isNegated ? patterns.includes(whole) : patterns.length === 0) return null;
  if (patterns.length === 0) return { isNegated: false, resources: [ARN_PREFIX + whole] };
  return { isNegated, resources: patterns.map((each) => ARN_PREFIX + withOurVariables(each)) };
}

/** Strips a MinIO resource's ARN prefix. `isExact` is false if the result matches more than it. */
function readResource(resource: string, use: Use): { pattern: string; isExact: boolean } {
  // Recent MinIO releases accept `*`, and export it as `**`.
  const full = /^\*+$/.test(resource) ? `${ARN_PREFIX}*` : resource;
  if (!full.startsWith(ARN_PREFIX)) return { pattern: '*', isExact: false };
  const pattern = full.slice(ARN_PREFIX.length);
  // Our bucket policies must name their bucket before the first slash.
  if (use.kind === 'bucket' && !matches(pattern.split('/', 1)[0] ?? '', use.bucket))
    return { pattern: '*', isExact: false };
  const known = knownPart(pattern);
  return known === pattern ? { pattern, isExact: true } : { pattern: `${known}*`, isExact: false };
}

function patternsOf(pattern: string, scope: Scope, use: Use): readonly string[] {
  if (scope === 'object') return objectPatterns(pattern);
  if (use.kind === 'bucket') return matches(pattern, use.bucket) ? [use.bucket] : [];
  const patterns = bucketPatterns(pattern);
  if (scope === 'bucket') return patterns;
  return patterns.some((each) => matches(each, '')) ? ['*'] : [];
}

/**
 * Translates a statement's conditions for one action. An untranslatable one must not widen access:
 * a Deny applies without it, and an Allow is dropped by returning null.
 */
function conditionsOf(statement: Statement, action: string, use: Use): Condition[] | null {
  const { Effect } = statement;
  const conditions = new Map<string, Condition>();
  const idOf = ({ operator, key }: Condition): string => `${operator} ${key}`;
  for (const [operator, keys] of Object.entries(statement.Condition ?? {})) {
    for (const [key, values] of Object.entries(keys)) {
      const translated = translateCondition({ operator, key, values }, action);
      if (key === 's3:versionid' && action === 'DeleteObjectVersion')
        use.report(
          'a condition on s3:versionid also applies to the versions in DeleteObjects, which MinIO does not look at',
        );
      // A policy cannot repeat an operator and key, so a duplicate counts as untranslatable.
      if (translated?.every((each) => !conditions.has(idOf(each))) === true) {
        for (const each of translated) conditions.set(idOf(each), each);
        continue;
      }
      use.report(`the condition ${operator} on ${key} cannot be translated; ${lossOf(Effect)}`);
      if (Effect === 'Allow') return null;
    }
  }
  const sorted = [...conditions.values()].sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
  return [...sorted, ...impliedConditions(Effect, action, use)];
}

function impliedConditions(effect: Rule['effect'], action: string, use: Use): Condition[] {
  // In MinIO, a bucket policy lets anonymous callers set a retention only as part of an upload. The
  // condition `implied(true)` restricts the translated Allow in the same way.
  if (effect === 'Allow' && use.kind === 'bucket' && action === 'PutObjectRetention')
    return [implied(true)];
  const isImplied = IMPLIED_ACTIONS.includes(action) || IMPLIED_ACL_ACTIONS.includes(action);
  return effect === 'Deny' && isImplied ? [implied(false)] : [];
}

export function implied(isImplied: boolean): Condition {
  return { operator: 'Bool', key: IMPLIED_KEY, values: [String(isImplied)] };
}

function lossOf(effect: Rule['effect']): string {
  return effect === 'Allow' ? 'its Allow grants less' : 'its Deny refuses more';
}
