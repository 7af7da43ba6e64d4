/** Encodes a value for a query as the signature needs it: everything but `A-Za-z0-9-._~`. */
export function encodeValue(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/** Encodes a key for a path. The slashes stay. */
export function encodeKey(key: string): string {
  return encodeValue(key).replaceAll('%2F', '/');
}
