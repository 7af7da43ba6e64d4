/** Encodes a value for a query as the signature needs it: everything but `A-Za-z0-9-._~`. */
export function encodeValue(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/**
 * Percent-encodes an object key for a path or for `encoding-type=url` (K-6). Slashes are kept. A
 * space becomes `%20`, because some decoders would leave a `+` unchanged.
 */
export function encodeKey(key: string): string {
  return encodeValue(key).replaceAll('%2F', '/');
}

/** Query parameters before encoding. Undefined values are left out. */
export type QueryParameters = Readonly<Record<string, string | undefined>>;

/** Encodes a query in the canonical form of SigV4: sorted, and with `%20` for a space. */
export function encodeQuery(parameters: QueryParameters): string {
  return Object.entries(parameters)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, value]) =>
      value === undefined ? [] : `${encodeValue(name)}=${encodeValue(value)}`,
    )
    .join('&');
}
