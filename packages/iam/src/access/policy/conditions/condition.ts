import { isDictionary } from '@azimuth/common';

import { IMPLIED_KEY, UNKNOWN_SOURCE_IP } from '../../authorize';
import { listOf } from '../json-text';
import { malformedPolicy } from '../malformed-policy';
import { parsePattern } from '../policy-pattern';
import type { PolicyPattern, VariableSource } from '../policy-pattern';
import { CONDITION_OPERATORS } from './condition-operators';
import type { ConditionOperator, ConditionTest } from './condition-operators';

/** `ForAllValues:`, `ForAnyValue:`, or neither. */
type Quantifier = 'all' | 'any' | 'none';

/** One key under one operator of a condition block. */
export interface Condition {
  readonly operator: ConditionOperator;
  readonly quantifier: Quantifier;
  readonly ifExists: boolean;
  /** The condition key, in lower case because keys are case-insensitive. */
  readonly key: string;
  readonly values: readonly PolicyPattern[];
  readonly test: ConditionTest;
  /** True if the condition's result can differ per object within a request, as in DeleteObjects. */
  readonly isAboutTarget: boolean;
}

/** Prefix for the tags of an existing object. The name of the tag follows. */
export const OBJECT_TAG = 's3:existingobjecttag/';
/** Condition key prefixes for the tags that a request sets, possibly in its unread body. */
const REQUEST_TAGS = ['s3:requestobjecttag', 'aws:requesttag/', 'aws:tagkeys'];
const TARGET_KEYS: ReadonlySet<string> = new Set([
  IMPLIED_KEY.toLowerCase(),
  's3:versionid',
  's3:resourceaccount',
  'aws:resourceaccount',
]);

function isTargetKey(key: string): boolean {
  return (
    TARGET_KEYS.has(key) ||
    key.startsWith(OBJECT_TAG) ||
    REQUEST_TAGS.some((prefix) => key.startsWith(prefix))
  );
}

function namesTarget({ parts }: PolicyPattern): boolean {
  return parts.some((part) => part.kind === 'variable' && isTargetKey(part.key));
}

/** True if all conditions hold. If the source IP is unknown, IP conditions hold only in a Deny. */
export function conditionsHold(
  conditions: readonly Condition[],
  context: VariableSource,
  isDeny: boolean,
): boolean {
  return conditions.every((condition) => {
    const { key } = condition;
    const isUnknown = key === 'aws:sourceip' && context(key)?.[0] === UNKNOWN_SOURCE_IP;
    return isUnknown ? isDeny : conditionHolds(condition, context);
  });
}

/**
 * Follows the truth tables of "Creating a condition that tests multiple key values" in the IAM
 * guide:
 *
 * - no quantifier: at least one value of the request must pass. With a negated operator, every
 *   value must pass, and the condition also holds when the key is absent.
 * - ForAllValues: every value of the request must pass. The condition also holds without a value.
 * - ForAnyValue: at least one value of the request must pass. Without a value, it does not hold.
 *
 * With a negated operator, a value passes when it matches none of the policy's values.
 */
function conditionHolds(condition: Condition, context: VariableSource): boolean {
  const { operator, quantifier, ifExists, key, test } = condition;
  const values = context(key);
  if (operator.kind === 'null') {
    return test(values === undefined || values.length === 0 ? 'true' : 'false', context);
  }
  if (values === undefined || values.length === 0) {
    if (ifExists || quantifier === 'all') return true;
    return quantifier === 'none' && operator.isNegated;
  }
  const passes = (value: string): boolean => test(value, context) !== operator.isNegated;
  if (quantifier === 'all') return values.every(passes);
  if (quantifier === 'any') return values.some(passes);
  return operator.isNegated ? values.every(passes) : values.some(passes);
}

const QUANTIFIERS: ReadonlyMap<string, Quantifier> = new Map([
  ['forallvalues', 'all'],
  ['foranyvalue', 'any'],
]);
const IF_EXISTS = 'ifexists';

/** Parses a statement's Condition block. @throws S3Error MalformedPolicy */
export function parseConditions(block: unknown, hasVariables: boolean): Condition[] {
  if (!isDictionary(block)) throw malformedPolicy('The policy contains an invalid Condition.');
  const conditions: Condition[] = [];
  for (const [name, keys] of Object.entries(block)) {
    const head = parseOperator(name);
    if (!isDictionary(keys)) throw malformedPolicy(`Invalid Condition type : ${name}`);
    for (const [keyName, value] of Object.entries(keys)) {
      // A key looks like `s3:prefix` or, for an identity provider, `idp.example.com/realm:sub`.
      if (!/^[a-zA-Z0-9][\w.:/-]*:./.test(keyName)) {
        throw malformedPolicy('Policy has an invalid condition key');
      }
      const wildcards = head.operator.hasWildcards;
      const values = textValues(value).map((text) =>
        parsePattern(text, { wildcards, variables: hasVariables }),
      );
      const test = head.operator.compile(values);
      if (test === null) throw malformedPolicy(`Invalid value for condition key ${keyName}`);
      const key = keyName.toLowerCase();
      const isAboutTarget = isTargetKey(key) || values.some(namesTarget);
      conditions.push({ ...head, key, values, test, isAboutTarget });
    }
  }
  return conditions;
}

function parseOperator(name: string): Pick<Condition, 'operator' | 'quantifier' | 'ifExists'> {
  const colon = name.indexOf(':');
  const prefix = name.slice(0, Math.max(colon, 0)).toLowerCase();
  const quantifier = colon < 0 ? 'none' : QUANTIFIERS.get(prefix);
  const rest = name.slice(colon + 1).toLowerCase();
  const ifExists = rest.endsWith(IF_EXISTS);
  const operator = CONDITION_OPERATORS.get(ifExists ? rest.slice(0, -IF_EXISTS.length) : rest);
  if (
    quantifier === undefined ||
    operator === undefined ||
    (ifExists && operator.kind === 'null')
  ) {
    throw malformedPolicy(`Invalid Condition type : ${name}`);
  }
  return { operator, quantifier, ifExists };
}

function textValues(value: unknown): string[] {
  return listOf(value).map((each) => {
    if (typeof each === 'string') return each;
    if (typeof each === 'number' || typeof each === 'boolean') return String(each);
    throw malformedPolicy('The policy contains an invalid Condition.');
  });
}
