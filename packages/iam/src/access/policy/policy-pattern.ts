import type { PatternCharacter, PatternRun } from './searched-text';
import { codePoints, ONE, SearchedText } from './searched-text';

/** Returns the values of a condition key, by lower-case name. Policy variables use it. */
export type VariableSource = (key: string) => readonly string[] | undefined;

type Part =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'any' }
  | { readonly kind: 'one' }
  | { readonly kind: 'variable'; readonly key: string; readonly fallback: string | null };

/**
 * A text of a policy that may contain `*`, `?` and `${…}`. The value of a variable is taken
 * literally, so a user named `*` gets no wildcard.
 */
export interface PolicyPattern {
  readonly source: string;
  readonly parts: readonly Part[];
  /** The text itself when the pattern has neither wildcards nor variables. */
  readonly literal: string | null;
  /** The literal text before the first wildcard or variable, which settles most comparisons. */
  readonly prefix: string;
  /** True if the pattern is `prefix` followed by a single `*`. */
  readonly isPrefix: boolean;
  readonly hasVariable: boolean;
  /** The pattern split at each `*`. Null if `literal`, `isPrefix` or `hasVariable` is set. */
  readonly runs: readonly PatternRun[] | null;
}

export interface PatternOptions {
  readonly wildcards: boolean;
  /** Whether `${…}` is a variable. Policies of version 2008-10-17 take it literally. */
  readonly variables: boolean;
}

const ESCAPED: ReadonlySet<string> = new Set(['*', '?', '$']);

export function parsePattern(source: string, options: PatternOptions): PolicyPattern {
  const parts = partsOf(source, options);
  const [first, ...behind] = parts;
  const prefix = first?.kind === 'text' ? first.text : '';
  const rest = first?.kind === 'text' ? behind : parts;
  const isPrefix = rest.length === 1 && rest[0]?.kind === 'any';
  const hasVariable = rest.some(({ kind }) => kind === 'variable');
  const isSearched = rest.length > 0 && !isPrefix && !hasVariable;
  return {
    source,
    parts,
    literal: rest.length === 0 ? prefix : null,
    prefix,
    isPrefix,
    hasVariable,
    runs: isSearched ? runsOf(parts, () => undefined) : null,
  };
}

function partsOf(source: string, options: PatternOptions): readonly Part[] {
  const parts: Part[] = [];
  let text = '';
  const push = (part: Part): void => {
    if (text !== '') parts.push({ kind: 'text', text });
    text = '';
    parts.push(part);
  };
  // Find the last `}` once, or thousands of unclosed `${` would each scan the rest of the text.
  const lastBrace = options.variables ? source.lastIndexOf('}') : -1;
  for (let at = 0; at < source.length; at += 1) {
    const character = source[at] ?? '';
    if (at < lastBrace && source.startsWith('${', at)) {
      const end = source.indexOf('}', at);
      const variable = source.slice(at + 2, end);
      if (ESCAPED.has(variable)) text += variable;
      else push(parseVariable(variable));
      at = end;
    } else if (options.wildcards && (character === '*' || character === '?')) {
      push({ kind: character === '*' ? 'any' : 'one' });
    } else {
      text += character;
    }
  }
  if (text !== '') parts.push({ kind: 'text', text });
  return parts;
}

/** Parses a policy variable with an optional default value, as in `aws:username, 'nobody'`. */
function parseVariable(text: string): Part {
  const [, key = text, fallback = null] = /^([^,]+),\s*'(.*)'\s*$/.exec(text) ?? [];
  return { kind: 'variable', key: key.trim().toLowerCase(), fallback };
}

/** True when the whole `value` matches. False when a variable of the pattern has no value. */
export function matchesPattern(
  pattern: PolicyPattern,
  value: string,
  variables: VariableSource,
): boolean {
  if (pattern.literal !== null) return pattern.literal === value;
  if (!value.startsWith(pattern.prefix)) return false;
  if (pattern.isPrefix) return true;
  const runs = pattern.runs ?? runsOf(pattern.parts, variables);
  return runs !== null && searchedText(value).matches(runs);
}

/** True if a policy variable in the pattern has no single value, so that nothing matches. */
export function isUnresolved(pattern: PolicyPattern, variables: VariableSource): boolean {
  return pattern.hasVariable && resolvePattern(pattern, variables) === null;
}

/** Returns the text with its variables replaced, or null when a variable has no single value. */
export function resolvePattern(pattern: PolicyPattern, variables: VariableSource): string | null {
  if (pattern.literal !== null) return pattern.literal;
  let text = '';
  for (const part of pattern.parts) {
    const resolved = textOf(part, variables);
    if (resolved === null) return null;
    text += resolved;
  }
  return text;
}

function textOf(part: Part, variables: VariableSource): string | null {
  switch (part.kind) {
    case 'text':
      return part.text;
    case 'any':
      return '*';
    case 'one':
      return '?';
    case 'variable': {
      const values = variables(part.key);
      return values?.length === 1 ? (values[0] ?? null) : part.fallback;
    }
  }
}

/** Substitutes variables and splits a pattern at each `*`. Null if a variable has no value. */
function runsOf(parts: readonly Part[], variables: VariableSource): readonly PatternRun[] | null {
  let run: PatternCharacter[] = [];
  const runs = [run];
  for (const part of parts) {
    if (part.kind === 'any') {
      run = [];
      runs.push(run);
    } else if (part.kind === 'one') {
      run.push(ONE);
    } else {
      const text = textOf(part, variables);
      if (text === null) return null;
      for (const point of codePoints(text)) run.push(point);
    }
  }
  return runs;
}

/** Caches the search index of the last text, as many patterns in a row are matched against it. */
let latest = new SearchedText('');

function searchedText(text: string): SearchedText {
  if (latest.text !== text) latest = new SearchedText(text);
  return latest;
}
