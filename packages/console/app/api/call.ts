/** The console's HTTP client. It holds no keys: the gateway authenticates the session cookie. */

const BROWSER_ITEM = 'azimuth-browser';
/** The window event that is dispatched when the gateway responds with 401. */
export const SESSION_ENDED = 'session-ended';

/** Remediation hints by S3, IAM or KMS error code. */
const HINTS = new Map([
  ['AccessDenied', 'Ask an administrator of your account for this permission.'],
  ['BucketAlreadyExists', 'Another account has this name. Choose a different one.'],
  ['BucketNotEmpty', 'Delete its objects first, with their older versions.'],
  ['InvalidBucketName', 'Use 3 to 63 small letters, digits, dots or hyphens.'],
  ['InvalidObjectState', 'The object is in an archive. Restore it first.'],
  ['NoSuchBucket', 'It may have been deleted. Go back to the buckets.'],
  ['PreconditionFailed', 'The destination exists, or the object has changed meanwhile.'],
  ['RequestHeaderSectionTooLarge', 'Delete the cookies of this host in your browser.'],
  ['ServiceUnavailable', 'A part of the cluster is down. Try again in a moment.'],
  ['SlowDown', 'The cluster is busy. Try again in a moment.'],
]);

/** An error to show to the user, with an optional remediation hint. */
export class Refusal extends Error {
  readonly code: string;
  readonly hint: string | undefined;

  constructor(code: string, message: string, hint = HINTS.get(code)) {
    super(message);
    this.code = code;
    this.hint = hint;
  }
}

export function unreachable(): Refusal {
  return new Refusal('Unreachable', 'The gateway does not respond.', 'Try again in a moment.');
}

/** Throws unless `isUnchanged`, so that a stale dialog cannot overwrite a concurrent change. */
export function requireUnchanged(what: string, isUnchanged: boolean): void {
  if (isUnchanged) return;
  throw new Refusal(
    'Changed',
    `The ${what} has changed meanwhile.`,
    'Close this dialog, and look at it again.',
  );
}

export function hasCode(error: unknown, pattern: RegExp): boolean {
  return error instanceof Refusal && pattern.test(error.code);
}

/** Returns the browser id header, which binds the session cookie to this origin. */
export function browserHeader(): Record<string, string> {
  const id = localStorage.getItem(BROWSER_ITEM) ?? randomHex(16);
  localStorage.setItem(BROWSER_ITEM, id);
  return { 'x-azimuth-browser': id };
}

export function randomHex(bytes: number): string {
  const values = crypto.getRandomValues(new Uint8Array(bytes));
  return Array.from(values, (value) => value.toString(16).padStart(2, '0')).join('');
}

export interface Sent {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: BodyInit;
  readonly signal?: AbortSignal;
}

async function send(url: string, { headers, ...sent }: Sent): Promise<Response> {
  const init = { ...sent, headers: { ...headers, ...browserHeader() }, cache: 'no-store' } as const;
  const response = await fetch(url, init).catch(() => Promise.reject(unreachable()));
  if (!response.ok) throw refusalOf(response.status, await response.text());
  return response;
}

export function urlOfCall(target: string): string {
  return `/_console/call?target=${encodeURIComponent(target)}`;
}

/** Sends a request to S3, IAM, KMS or the admin API. `target` is its encoded path and query. */
export function callGateway(target: string, sent: Sent = {}): Promise<Response> {
  return send(urlOfCall(target), sent);
}

/** Calls a route of the console itself. */
export async function callConsole<Result>(method: string, route: string, input?: object) {
  const response = await send(`/_console/${route}`, {
    method,
    body: input && JSON.stringify(input),
  });
  return ((await response.json()) as { result: Result }).result;
}

export interface WireError {
  readonly code: string;
  readonly detail: { readonly reason?: string; readonly hint?: string };
}

export function refusalOfWire({ code, detail }: WireError): Refusal {
  const reason =
    detail.reason ?? `${code.toLowerCase().replaceAll('_', ' ')} ${JSON.stringify(detail)}`;
  return new Refusal(code, sentence(reason), detail.hint && sentence(detail.hint));
}

/** Parses an error response from S3, IAM, KMS, the admin API or the console. */
export function refusalOf(status: number, body: string): Refusal {
  if (status === 401) dispatchEvent(new Event(SESSION_ENDED));
  if (body.startsWith('{')) {
    const json = JSON.parse(body) as { error?: WireError; __type?: string; message?: string };
    if (json.error !== undefined) return refusalOfWire(json.error);
    return new Refusal(json.__type?.replace(/Exception$/, '') ?? '', json.message ?? '');
  }
  const root = body.startsWith('<') ? parseXml(body) : null;
  const [code, message, why] = ['Code', 'Message', 'ArgumentValue1'].map(
    (name) => root?.querySelector(name)?.textContent,
  );
  if (code !== undefined && why !== undefined) return new Refusal(code, message ?? '', why);
  const byStatus = status === 403 ? 'AccessDenied' : `Status${status}`;
  const plain = status === 404 ? 'It does not exist.' : `The gateway responded with ${status}.`;
  return new Refusal(code ?? byStatus, message ?? plain);
}

/** Adds a final period to a server message, and capitalizes it if it starts with a plain word. */
export function sentence(text: string): string {
  const begun = /^[a-z]+ /.test(`${text} `) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return begun.endsWith('.') ? begun : `${begun}.`;
}

/** The private-use plane that carries control characters, illegal in XML 1.0, past the parser. */
const PRIVATE_PLANE = 0xf0000;

export function parseXml(text: string): Element {
  const hide = (code: number, same: string): string =>
    code < 32 && ![9, 10, 13].includes(code) ? String.fromCodePoint(PRIVATE_PLANE + code) : same;
  const safe = text
    .replace(/&#(x[\da-f]+|\d+);/gi, (same, code: string) => hide(Number(`0${code}`), same))
    .replace(/\p{Cc}/gu, (same) => hide(same.charCodeAt(0), same));
  return new DOMParser().parseFromString(safe, 'application/xml').documentElement;
}

export function withControls(text: string, write = String.fromCharCode): string {
  return text.replace(/[\u{f0000}-\u{f001f}]/gu, (each) =>
    write((each.codePointAt(0) ?? 0) - PRIVATE_PLANE),
  );
}
