import { matchesPattern, parsePattern } from '../../access/policy/policy-pattern';

/** The tag that holds an imported user's original MinIO name, as the import may rename users. */
export const NAME_TAG = 'minio-user';
export const NAME_KEY = `aws:PrincipalTag/${NAME_TAG}`;
/** Condition keys that MinIO sets to the user's name, or to a service account's parent. */
export const NAME_KEYS: readonly string[] = ['aws:username', 'aws:userid', 'ldap:username'];

const NAME_VARIABLE = new RegExp(`\\$\\{(?:${NAME_KEYS.join('|')})\\}`, 'g');
const UNKNOWN_VARIABLE = new RegExp(`(?!${NAME_VARIABLE.source})\\$\\{`);

/** True when a pattern with `*` and `?` matches the whole text. Letter case matters. */
export function matches(pattern: string, text: string): boolean {
  const parsed = parsePattern(pattern, { wildcards: true, variables: false });
  return matchesPattern(parsed, text, () => undefined);
}

/** Returns the beginning of a text, up to the first variable that we cannot translate. */
export function knownPart(text: string): string {
  const at = text.search(UNKNOWN_VARIABLE);
  return at < 0 ? text : text.slice(0, at);
}

export function withOurVariables(text: string): string {
  return text.replaceAll(NAME_VARIABLE, () => `\${${NAME_KEY}}`);
}

/**
 * Returns the patterns for the names of the buckets that a resource of a user's policy covers.
 * MinIO compares the resource with `BUCKET/`, so `photos/*` covers the bucket `photos`, and `*s`
 * does not. A resource that is exactly the name covers the bucket too.
 */
export function bucketPatterns(resource: string): string[] {
  let end = resource.length;
  while (resource[end - 1] === '*') end -= 1;
  const patterns = [];
  if (end < resource.length || !/[*?]/.test(resource)) patterns.push(resource);
  if (/[/?]/.test(resource[end - 1] ?? '')) patterns.push(resource.slice(0, end - 1));
  return patterns.filter((pattern) => !pattern.includes('/'));
}

/** Translates a MinIO policy resource to object patterns. In MinIO, `b/k` also matches `b/k/`. */
export function objectPatterns(resource: string): string[] {
  if (/[*?]|\/$/.test(resource)) return [resource];
  return resource.includes('/') ? [resource, `${resource}/`] : [];
}
