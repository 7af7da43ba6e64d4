export interface CorsRule {
  readonly id: string | null;
  readonly allowedOrigins: readonly string[];
  readonly allowedMethods: readonly string[];
  readonly allowedHeaders: readonly string[];
  readonly exposeHeaders: readonly string[];
  readonly maxAgeSeconds: number | null;
}

/**
 * The origin, method and headers that a browser asks to use, in a preflight or in the request
 * itself.
 */
export interface CorsQuestion {
  readonly origin: string;
  readonly method: string;
  /** Lower-case names. Empty when the question is the request itself. */
  readonly headers: readonly string[];
}

/** The rule that allows a request, and the origin pattern that matched. */
export interface CorsMatch {
  readonly rule: CorsRule;
  readonly origin: string;
}

/** Finds the first rule that allows the request; null when no rule does. */
export function matchCors(rules: readonly CorsRule[], question: CorsQuestion): CorsMatch | null {
  for (const rule of rules) {
    const origin = rule.allowedOrigins.find((pattern) => matches(pattern, question.origin));
    if (origin === undefined || !rule.allowedMethods.includes(question.method)) continue;
    if (!question.headers.every((header) => isAllowedHeader(rule, header))) continue;
    return { rule, origin };
  }
  return null;
}

function isAllowedHeader(rule: CorsRule, header: string): boolean {
  return rule.allowedHeaders.some((pattern) => matches(pattern.toLowerCase(), header));
}

/** A pattern has at most one `*`, which matches any text. */
function matches(pattern: string, text: string): boolean {
  const star = pattern.indexOf('*');
  if (star < 0) return pattern === text;
  const end = pattern.slice(star + 1);
  return (
    text.length >= pattern.length - 1 &&
    text.startsWith(pattern.slice(0, star)) &&
    text.endsWith(end)
  );
}
