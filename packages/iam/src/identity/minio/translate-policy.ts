/** Translates MinIO policy documents, deterministically and never allowing more than MinIO. */
import { getOrAdd, parseJson } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { parseBucketPolicy } from '../../access/policy/bucket-policy';
import { parsePolicyDocument, POLICY_BYTES_MAX } from '../../access/policy/parse-policy';
import { IMPLIED_ACL_ACTIONS, IMPLIED_ACTIONS } from './minio-actions';
import type { ImportNote } from './minio-export';
import type { Condition } from './translate-conditions';
import { ARN_PREFIX, implied, translateStatement } from './translate-statement';
import type { Rule, Use } from './translate-statement';

/** Maximum length of an exported MinIO policy, which can exceed MinIO's input limit of 20 KiB. */
const SOURCE_LENGTH_MAX = 64 * 1024;
const VERSION = '2012-10-17';

const documentSchema = z.strictObject({
  Version: z.enum([VERSION, '']).optional(),
  ID: z.string().optional(),
  Id: z.string().optional(),
  Statement: z.array(z.unknown()).nullable(),
});

type Statement = Omit<Rule, 'action' | 'scope'> & { readonly actions: readonly string[] };

const DENY_ALL: Statement = {
  effect: 'Deny',
  actions: ['*'],
  isNegated: false,
  resources: ['*'],
  conditions: [],
};
/** A statement that matches nothing, for an empty MinIO policy: ours need at least one. */
const NOTHING: Statement = { ...DENY_ALL, isNegated: true };

export const DENY_ALL_POLICY = render([DENY_ALL]);

export interface Translation {
  /** The translated policy, split into several documents if one would be too large. */
  readonly documents: readonly string[];
  readonly problems: readonly string[];
}

/**
 * Translates a MinIO policy of a user or IAM group, or a service account's session policy, which
 * always yields a single document. An unreadable policy becomes one that denies everything.
 */
export function translatePolicy(document: unknown, kind: 'user' | 'session'): Translation {
  const problems = new Set<string>();
  const statements = statementsOf(document, { kind, report: (each) => problems.add(each) });
  const documents = statements && split(statements.length > 0 ? statements : [NOTHING]);
  const refusal = refusalOf(documents, (text) => parsePolicyDocument(text, 'identity'));
  if (documents === null || refusal !== null)
    return { documents: [DENY_ALL_POLICY], problems: [`${refusal}, so it denies everything`] };
  if (kind === 'session' && documents.length > 1)
    return { documents: [DENY_ALL_POLICY], problems: ['it is too large, so it denies everything'] };
  return { documents, problems: [...problems] };
}

/**
 * Translates the policy of a bucket. In MinIO it decides for anonymous callers only, so each
 * statement gets that condition. The result is public: the bucket must not block public policies.
 *
 * @returns no policy when anonymous callers get nothing
 */
export function translateMinioBucketPolicy(
  text: string,
  bucket: string,
): { policy: string | undefined; notes: ImportNote[] } {
  const subject = `policy of bucket ${bucket}`;
  const problems = new Set<string>();
  const use = { kind: 'bucket', bucket, report: (each: string) => problems.add(each) } as const;
  const parsed = text.length > SOURCE_LENGTH_MAX ? null : parseJson(text);
  const statements = statementsOf(parsed ?? null, use);
  if (statements?.some((each) => each.effect === 'Allow' && each.actions.includes('s3:PutObject')))
    problems.add(
      'an anonymous upload with x-amz-acl: private is refused without --minio-compatibility',
    );
  const notes = [...problems].map((problem) => ({ subject, problem }));
  if (statements?.every(({ effect }) => effect === 'Deny') === true)
    return { policy: undefined, notes };
  const anonymous = { operator: 'StringEquals', key: 'aws:PrincipalType', values: ['Anonymous'] };
  const policy = statements && render(statements, { Principal: '*' }, [anonymous]);
  const refusal = refusalOf(policy === null ? null : [policy], (each) =>
    parseBucketPolicy(each, bucket, () => true),
  );
  if (policy !== null && refusal === null) return { policy, notes };
  return { policy: undefined, notes: [{ subject, problem: `${refusal}, so it grants nothing` }] };
}

/** Says why we cannot use these documents; null when we can. */
function refusalOf(documents: readonly string[] | null, parse: (text: string) => unknown) {
  if (documents === null) return 'it is too large, or has parts that are unknown or malformed';
  try {
    documents.forEach(parse);
    return null;
  } catch (error) {
    if (!(error instanceof S3Error)) throw error;
    return `its translation is refused (${error.message})`;
  }
}

/** Translates a MinIO policy's statements. Null if we cannot tell what it denies. */
function statementsOf(input: unknown, use: Use): Statement[] | null {
  const document = documentSchema.safeParse(input).data;
  if (document === undefined || JSON.stringify(input).length > SOURCE_LENGTH_MAX) return null;
  const rules: Rule[] = [];
  for (const statement of document.Statement ?? []) {
    const translated = translateStatement(statement, use);
    if (translated === null) return null;
    rules.push(...translated);
  }
  const isAllowing = rules.some(({ effect }) => effect === 'Allow');
  return [...merge(rules), ...(isAllowing ? impliedStatements(use) : [])];
}

/** Joins the resources of each action, and then the actions that have the same resources. */
function merge(rules: readonly Rule[]): Statement[] {
  const byAction = new Map<string, { readonly rule: Rule; readonly all: Set<string> }>();
  for (const rule of rules) {
    // Do not merge `NotResource` lists: their union would mean something else.
    const id = JSON.stringify({ ...rule, resources: rule.isNegated ? rule.resources : null });
    const { all } = getOrAdd(byAction, id, () => ({ rule, all: new Set<string>() }));
    for (const resource of rule.resources) all.add(resource);
  }
  const statements = new Map<string, Statement & { readonly actions: string[] }>();
  for (const { rule, all } of byAction.values()) {
    const { effect, isNegated, conditions } = rule;
    const shared = { effect, isNegated, conditions, resources: [...all].sort() };
    const statement = getOrAdd(statements, JSON.stringify(shared), () => ({
      ...shared,
      actions: [],
    }));
    statement.actions.push(rule.action);
  }
  return [...statements.values()];
}

/**
 * Allows the extra actions that Azimuth checks but MinIO does not, such as PutObjectTagging on an
 * upload. Covering all resources is safe: the request still needs its main action (PutObject).
 */
function impliedStatements(use: Use): Statement[] {
  const resources = [use.kind === 'bucket' ? `${ARN_PREFIX}${use.bucket}/*` : '*'];
  const allow = (actions: readonly string[], ...conditions: Condition[]): Statement => ({
    effect: 'Allow',
    actions: actions.map((action) => (action.includes(':') ? action : `s3:${action}`)),
    isNegated: false,
    resources,
    conditions,
  });
  // MinIO ignores ACLs but Azimuth enforces them, so allow only ACLs that grant others nothing.
  const values = ['bucket-owner-full-control', 'private'];
  const isPrivate = { operator: 'StringEquals', key: 's3:x-amz-acl', values };
  if (use.kind === 'bucket') {
    const onObjects = IMPLIED_ACTIONS.filter((action) => action.includes('Object'));
    return [allow(onObjects, implied(true)), allow(['PutObjectAcl'], implied(true), isPrivate)];
  }
  const throughS3 = { operator: 'StringLike', key: 'kms:ViaService', values: ['s3.*'] };
  return [
    allow(IMPLIED_ACTIONS, implied(true)),
    allow(IMPLIED_ACL_ACTIONS, implied(true), isPrivate),
    allow(['kms:Decrypt', 'kms:GenerateDataKey'], throughS3),
  ];
}

/** Halves the statements, or the resources of a single one, until each document is small enough. */
function split(statements: readonly Statement[]): string[] {
  const text = render(statements);
  if (Buffer.byteLength(text) <= POLICY_BYTES_MAX) return [text];
  if (statements.length > 1) return halves(statements).flatMap(split);
  const [only] = statements;
  if (only === undefined || only.isNegated || only.resources.length === 1) return [text];
  return halves(only.resources).flatMap((resources) => split([{ ...only, resources }]));
}

function halves<Item>(items: readonly Item[]): Item[][] {
  const middle = items.length >> 1;
  return [items.slice(0, middle), items.slice(middle)];
}

function render(statements: readonly Statement[], fields = {}, more: Condition[] = []): string {
  return JSON.stringify({
    Version: VERSION,
    Statement: statements.map(({ effect, actions, isNegated, resources, conditions }) => ({
      Effect: effect,
      ...fields,
      Action: [...actions].sort(),
      [isNegated ? 'NotResource' : 'Resource']: resources,
      Condition: blockOf([...conditions, ...more]),
    })),
  });
}

function blockOf(conditions: readonly Condition[]): object | undefined {
  const block = new Map<string, object>();
  for (const { operator, key, values } of conditions)
    block.set(operator, { ...block.get(operator), [key]: values });
  return conditions.length === 0 ? undefined : Object.fromEntries(block);
}
