import { matchesPattern, parsePattern, resolvePattern } from '../policy-pattern';
import type { PolicyPattern, VariableSource } from '../policy-pattern';
import { IpRanges, parseIpRange } from './ip-range';

/** Tests whether a request's value for a condition key matches any value in the policy. */
export type ConditionTest = (value: string, variables: VariableSource) => boolean;

export interface ConditionOperator {
  readonly kind: 'comparison' | 'null';
  /** True for an operator such as `StringNotEquals`, which inverts the match. */
  readonly isNegated: boolean;
  readonly hasWildcards: boolean;
  /** Compiles the policy's values into a test. Returns null if one is malformed. */
  compile(values: readonly PolicyPattern[]): ConditionTest | null;
}

type Compile = ConditionOperator['compile'];

const stringEquals: Compile = (values) => (value, variables) =>
  values.some((pattern) => resolvePattern(pattern, variables) === value);

const stringEqualsIgnoreCase: Compile = (values) => (value, variables) => {
  const folded = value.toLowerCase();
  return values.some((pattern) => resolvePattern(pattern, variables)?.toLowerCase() === folded);
};

const stringLike: Compile = (values) => (value, variables) =>
  values.some((pattern) => matchesPattern(pattern, value, variables));

/** The number of fields in `arn:partition:service:region:account:resource`. */
const ARN_COMPONENTS = 6;

/** ArnEquals and ArnLike are two names of the same operator, according to the IAM guide. */
const arnLike: Compile = (values) => {
  const matchesAll = values.some(({ source }) => source === '*');
  const wanted = values.map(arnPatterns).filter((patterns) => patterns !== null);
  return (value, variables) => {
    const components = arnComponents(value);
    if (matchesAll || components === null) return matchesAll;
    return wanted.some((patterns) =>
      patterns.every((each, index) => matchesPattern(each, components[index] ?? '', variables)),
    );
  };
};

function arnComponents(text: string): string[] | null {
  const pieces = text.split(':');
  if (pieces.length < ARN_COMPONENTS) return null;
  const head = pieces.slice(0, ARN_COMPONENTS - 1);
  return [...head, pieces.slice(ARN_COMPONENTS - 1).join(':')];
}

/** Splits an ARN pattern into components before substitution, so variables cannot shift them. */
function arnPatterns(pattern: PolicyPattern): PolicyPattern[] | null {
  // Mask the colons in variables such as `${aws:username}`, which do not separate ARN components.
  // The regex also consumes an unclosed `${`, to avoid quadratic scanning.
  const source = pattern.source.replaceAll(/\$\{[^}]*\}?/g, (text) =>
    text.endsWith('}') ? text.replaceAll(':', '\0') : text,
  );
  const components = arnComponents(source);
  if (components === null) return null;
  const options = { wildcards: true, variables: pattern.hasVariable };
  return components.map((each) => parsePattern(each.replaceAll('\0', ':'), options));
}

const bool: Compile = (values) => {
  const wanted = new Set(values.map(({ source }) => source.toLowerCase()));
  if ([...wanted].some((text) => text !== 'true' && text !== 'false')) return null;
  return (value) => wanted.has(value.toLowerCase());
};

const binaryEquals: Compile = (values) => {
  const wanted = new Set(values.map(({ source }) => Buffer.from(source, 'base64').toString('hex')));
  return (value) => wanted.has(Buffer.from(value, 'base64').toString('hex'));
};

const ipAddress: Compile = (values) => {
  const texts = values.map(({ source }) => source);
  if (texts.some((text) => parseIpRange(text) === null)) return null;
  // Build the set lazily: it takes native memory, and most policies are only validated.
  let ranges: IpRanges | undefined;
  return (value) => (ranges ??= new IpRanges(texts)).has(value);
};

type Compare = (requested: number, limit: number) => boolean;

function ordered(parse: (text: string) => number, compare: Compare): Compile {
  return (values) => {
    const limits = values.map(({ source }) => parse(source));
    if (limits.some((limit) => Number.isNaN(limit))) return null;
    return (value) => {
      const requested = parse(value);
      return !Number.isNaN(requested) && limits.some((limit) => compare(requested, limit));
    };
  };
}

function parseNumber(text: string): number {
  return /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d{1,3})?$/.test(text)
    ? Number(text)
    : Number.NaN;
}

const DATE =
  /^\d{4}(?:-\d{2}(?:-\d{2}(?:T\d{2}:\d{2}(?::\d{2}(?:\.\d{1,9})?)?(?:Z|[+-]\d{2}:?\d{2})?)?)?)?$/;

/** Converts ISO 8601 or epoch seconds to milliseconds. A number under five digits is a year. */
function parseDate(text: string): number {
  if (/^\d{5,12}$/.test(text)) return Number(text) * 1000;
  if (!DATE.test(text)) return Number.NaN;
  const hasZone = !text.includes('T') || /(?:Z|[+-]\d{2}:?\d{2})$/.test(text.slice(11));
  return Date.parse(hasZone ? text : `${text}Z`);
}

const equals: Compare = (requested, limit) => requested === limit;
const COMPARISONS: Readonly<Record<string, Compare>> = {
  LessThan: (requested, limit) => requested < limit,
  LessThanEquals: (requested, limit) => requested <= limit,
  GreaterThan: (requested, limit) => requested > limit,
  GreaterThanEquals: (requested, limit) => requested >= limit,
};

/** Builds the lookup table entries for a condition operator and its negated form, if any. */
function named(
  compile: Compile,
  positive: string,
  negative?: string,
  { hasWildcards = false } = {},
) {
  return [positive, ...(negative === undefined ? [] : [negative])].map((name) => {
    const operator: ConditionOperator = {
      kind: 'comparison',
      isNegated: name === negative,
      hasWildcards,
      compile,
    };
    return [name.toLowerCase(), operator] as const;
  });
}

export const CONDITION_OPERATORS: ReadonlyMap<string, ConditionOperator> = new Map([
  ...named(stringEquals, 'StringEquals', 'StringNotEquals'),
  ...named(stringEqualsIgnoreCase, 'StringEqualsIgnoreCase', 'StringNotEqualsIgnoreCase'),
  ...named(stringLike, 'StringLike', 'StringNotLike', { hasWildcards: true }),
  ...named(arnLike, 'ArnEquals', 'ArnNotEquals', { hasWildcards: true }),
  ...named(arnLike, 'ArnLike', 'ArnNotLike', { hasWildcards: true }),
  ...named(bool, 'Bool'),
  ...named(binaryEquals, 'BinaryEquals'),
  ...named(ipAddress, 'IpAddress', 'NotIpAddress'),
  ...named(ordered(parseNumber, equals), 'NumericEquals', 'NumericNotEquals'),
  ...named(ordered(parseDate, equals), 'DateEquals', 'DateNotEquals'),
  ...Object.entries(COMPARISONS).flatMap(([name, compare]) => [
    ...named(ordered(parseNumber, compare), `Numeric${name}`),
    ...named(ordered(parseDate, compare), `Date${name}`),
  ]),
  ['null', { kind: 'null', isNegated: false, hasWildcards: false, compile: bool }],
]);
