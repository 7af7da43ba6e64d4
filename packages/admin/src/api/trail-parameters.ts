/** The fields of inputs that may hold a secret. The audit trail leaves them out. */
const SECRET_FIELDS: ReadonlySet<string> = new Set(['secretKey', 'url', 'keyring', 'signature']);
const TRAIL_FIELDS_MAX = 16;
const TRAIL_TEXT_MAX = 1_024;

/** The input of an operation as the audit trail records it: truncated, and without secrets. */
export function trailParameters(input: unknown): Readonly<Record<string, string>> {
  const fields = Object.entries(input ?? {}).filter(
    ([name, value]) => value !== undefined && !SECRET_FIELDS.has(name),
  );
  return Object.fromEntries(
    fields.slice(0, TRAIL_FIELDS_MAX).map(([name, value]) => {
      const text = typeof value === 'string' ? value : JSON.stringify(value);
      // Strip the user info from URLs, because it may contain a password.
      const shown = text.includes('://') ? text.slice(text.lastIndexOf('@') + 1) : text;
      return [name.slice(0, TRAIL_TEXT_MAX), shown.slice(0, TRAIL_TEXT_MAX)];
    }),
  );
}
