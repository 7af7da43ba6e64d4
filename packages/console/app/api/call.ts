/** All requests of the page. It never has a key: the gateway acts for the session in the cookie. */

const BROWSER_ITEM = 'azimuth-browser';
/** Tells the page that the session is over. */
export const SESSION_ENDED = 'session-ended';

/** What to do after an error of S3, IAM or KMS, by its code. */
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

/** A refusal: what happened, and how to mend it. */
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
  return new Refusal('Unreachable', 'The gateway does not answer.', 'Try again in a moment.');
}

/** For a dialog that would undo a change which its user has not seen. */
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

/** Binds the cookie to this origin. Neither is of any use without the other. */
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

/** Reads the error formats of all the services. */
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
  const plain = status === 404 ? 'It does not exist.' : `The gateway answers with ${status}.`;
  return new Refusal(code ?? byStatus, message ?? plain);
}

/** Begins a text of the server with a capital, unless it begins with a name. */
export function sentence(text: string): string {
  const begun = /^[a-z]+ /.test(`${text} `) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return begun.endsWith('.') ? begun : `${begun}.`;
}

/** S3 sends characters that XML 1.0 forbids. They travel through the parser in a private plane. */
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
