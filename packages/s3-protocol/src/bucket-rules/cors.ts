export interface CorsRule {
  readonly id: string | null;
  readonly allowedOrigins: readonly string[];
  readonly allowedMethods: readonly string[];
  readonly allowedHeaders: readonly string[];
  readonly exposeHeaders: readonly string[];
  readonly maxAgeSeconds: number | null;
}

/** The origin, method and headers of a CORS preflight or an actual cross-origin request. */
export interface CorsRequest {
  readonly origin: string;
  readonly method: string;
  /** Lower-case header names from a preflight. Empty for an actual request. */
  readonly headers: readonly string[];
}

/** The rule that allows a request, and the origin pattern that matched. */
export interface CorsMatch {
  readonly rule: CorsRule;
  readonly origin: string;
}

/** Finds the first rule that allows the request; null when no rule does. */
export function matchCors(rules: readonly CorsRule[], request: CorsRequest): CorsMatch | null {
  for (const rule of rules) {
    const origin = rule.allowedOrigins.find((pattern) => matches(pattern, request.origin));
    if (origin === undefined || !rule.allowedMethods.includes(request.method)) continue;
    if (!request.headers.every((header) => isAllowedHeader(rule, header))) continue;
    return { rule, origin };
  }
  return null;
}

function isAllowedHeader(rule: CorsRule, header: string): boolean {
  return rule.allowedHeaders.some((pattern) => matches(pattern.toLowerCase(), header));
}

/** Matches text against a CORS pattern with at most one `*` wildcard. */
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
