import { parseJson } from '@azimuth/common';

import { malformedPolicy } from './malformed-policy';

const NOT_JSON = 'This policy contains invalid Json';
export const FIRST_BYTE = "Policies must be valid JSON and the first byte must be '{'";

/**
 * Like JSON.parse, but refuses an object with the same name twice. Of two `Condition`s, the last
 * one would win silently, and a restriction that the author wanted would be lost.
 *
 * @throws S3Error MalformedPolicy
 */
export function parsePolicyJson(text: string): unknown {
  if (!text.startsWith('{')) throw malformedPolicy(FIRST_BYTE);
  const value = parseJson(text);
  if (value === undefined) throw malformedPolicy(NOT_JSON);
  requireDistinctNames(text);
  return value;
}

/** Wraps a single value in a list, because a policy may give either form. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

/** Matches each string and punctuation token of a valid JSON text. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]/g;

function requireDistinctNames(text: string): void {
  /** For each open object, the names seen so far. Null for an array. */
  const open: (Set<string> | null)[] = [];
  let string = '';
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === '{') open.push(new Set());
    else if (token === '[') open.push(null);
    else if (token === '}' || token === ']') open.pop();
    else if (token === ':') {
      const names = open.at(-1);
      const name = JSON.parse(string) as string;
      if (names?.has(name) === true) throw malformedPolicy(NOT_JSON);
      names?.add(name);
    } else if (token !== ',') string = token;
  }
}

/**
 * Changes strings of a JSON text, and keeps everything else as its author wrote it.
 *
 * @param text valid JSON.
 * @param replace gets each string that is not the name of a member, and the names of the members
 *   around it, outermost first.
 */
export function replaceStrings(
  text: string,
  replace: (value: string, path: readonly string[]) => string,
): string {
  /** The path to the current JSON token: a member name per enclosing object, null per array. */
  const open: (string | null)[] = [];
  let replaced = '';
  let copied = 0;
  let last: { readonly at: number; readonly token: string } | null = null;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (token.startsWith('"')) {
      last = { at: index, token };
      continue;
    }
    if (last !== null) {
      const value = JSON.parse(last.token) as string;
      if (token === ':') {
        open[open.length - 1] = value;
      } else {
        const path = open.filter((name) => name !== null);
        const changed = replace(value, path);
        if (changed !== value) {
          replaced += text.slice(copied, last.at) + JSON.stringify(changed);
          copied = last.at + last.token.length;
        }
      }
      last = null;
    }
    if (token === '{' || token === '[') open.push(token === '{' ? '' : null);
    else if (token === '}' || token === ']') open.pop();
  }
  return replaced + text.slice(copied);
}
