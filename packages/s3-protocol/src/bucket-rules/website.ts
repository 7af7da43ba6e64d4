/** A static website configuration: a redirect of all requests, or an index document. */
export interface WebsiteConfiguration {
  readonly redirectAll: { readonly hostName: string; readonly protocol: string | null } | null;
  readonly indexSuffix: string | null;
  readonly errorKey: string | null;
  readonly routingRules: readonly RoutingRule[];
}

export interface RoutingRule {
  readonly condition: {
    readonly keyPrefix: string | null;
    readonly errorCode: number | null;
  } | null;
  readonly redirect: {
    readonly hostName: string | null;
    readonly protocol: string | null;
    readonly statusCode: number | null;
    readonly replaceKeyPrefixWith: string | null;
    readonly replaceKeyWith: string | null;
  };
}

/** The requested address, as the client wrote it. */
export interface WebsiteLocation {
  readonly scheme: 'http' | 'https';
  /** The request's Host header, including the port. */
  readonly host: string;
  /** The path before the key: `/`, or `/bucket/` when the path names the bucket. */
  readonly basePath: string;
  readonly key: string;
}

export interface Redirect {
  readonly statusCode: number;
  readonly location: string;
}

const MOVED_PERMANENTLY = 301;
const FOUND = 302;

/**
 * The redirect that the configuration demands; null when it demands none. Call it with `errorCode`
 * null before the object is looked up, and with the code after an error.
 */
export function configuredRedirect(
  { redirectAll, routingRules }: WebsiteConfiguration,
  at: WebsiteLocation,
  errorCode: number | null,
): Redirect | null {
  if (redirectAll !== null) {
    const { hostName, protocol } = redirectAll;
    const location = `${protocol ?? at.scheme}://${hostName}/${encodeKey(at.key)}`;
    return { statusCode: MOVED_PERMANENTLY, location };
  }
  const rule = routingRules.find(({ condition }) => {
    if ((condition?.errorCode ?? null) !== errorCode) return false;
    return at.key.startsWith(condition?.keyPrefix ?? '');
  });
  return rule === undefined ? null : redirectOf(rule, at);
}

/** The redirect to the location that is stored with an object. */
export function redirectOfObject(location: string): Redirect {
  return { statusCode: MOVED_PERMANENTLY, location: encodeText(location) };
}

/** The redirect from `docs` to the folder `docs/`. */
export function redirectToFolder({ basePath, key }: WebsiteLocation): Redirect {
  return { statusCode: FOUND, location: `${basePath}${encodeKey(key)}/` };
}

function redirectOf({ condition, redirect }: RoutingRule, at: WebsiteLocation): Redirect {
  const { hostName, protocol, statusCode, replaceKeyPrefixWith, replaceKeyWith } = redirect;
  let path = encodeKey(at.key);
  if (replaceKeyWith !== null) {
    path = encodeText(replaceKeyWith);
  } else if (replaceKeyPrefixWith !== null) {
    const rest = at.key.slice((condition?.keyPrefix ?? '').length);
    path = encodeText(replaceKeyPrefixWith) + encodeKey(rest);
  }
  // A redirect to another host omits the bucket from the path: we assume virtual-hosted style.
  const base = hostName === null ? at.basePath : '/';
  return {
    statusCode: statusCode ?? MOVED_PERMANENTLY,
    location: `${protocol ?? at.scheme}://${hostName ?? at.host}${base}${path}`,
  };
}

/** Encodes a key for a URL. Slashes and unreserved characters stay unchanged. */
function encodeKey(key: string): string {
  return key.split('/').map(encodeURIComponent).join('/');
}

/**
 * Percent-encodes owner-supplied redirect text for a header, most importantly its line breaks. `#`
 * and `?` stay unchanged, because the owner may intend their URL meaning.
 */
function encodeText(text: string): string {
  return text.replace(/[^\x21-\x7e]+/gu, encodeURIComponent);
}
