import { canonicalPercent } from '@azimuth/s3-protocol';
import type { Headers, RawParameter, RequestHead } from '@azimuth/s3-protocol';

const SIGNATURE_PARAMETER = 'X-Amz-Signature';

/**
 * Returns the text that a SigV4 signature covers, from the request as it arrived.
 *
 * @param unsorted a repeated query parameter whose values the client signed without sorting them
 */
export function canonicalRequest(
  head: RequestHead,
  signedHeaders: readonly string[],
  payloadHash: string,
  unsorted?: string,
): string {
  let headerLines = '';
  for (const name of signedHeaders) {
    headerLines += `${name}:${canonicalValue(head.receivedHeaders, name)}\n`;
  }
  const path = canonicalPercent(head.rawPath, true);
  const query = canonicalQuery(head.rawQuery, unsorted);
  return `${head.method}\n${path}\n${query}\n${headerLines}\n${signedHeaders.join(';')}\n${payloadHash}`;
}

/** Builds the SigV4 canonical query. Values of the parameter named `unsorted` keep their order. */
export function canonicalQuery(parameters: readonly RawParameter[], unsorted?: string): string {
  if (parameters.length === 0) return '';
  const encoded: [string, string][] = [];
  for (const { name, value } of parameters) {
    const encodedName = canonicalPercent(name, false);
    if (encodedName === SIGNATURE_PARAMETER) continue;
    encoded.push([encodedName, canonicalPercent(value, false)]);
  }
  // Encoded text is ASCII, so UTF-16 order is byte order.
  encoded.sort(([nameA, valueA], [nameB, valueB]) => {
    if (nameA !== nameB) return nameA < nameB ? -1 : 1;
    if (nameA === unsorted) return 0;
    return valueA < valueB ? -1 : valueA > valueB ? 1 : 0;
  });
  return encoded.map(([name, value]) => `${name}=${value}`).join('&');
}

/**
 * Trims the value, and replaces inner runs of blanks by one blank. `trim()` would be wrong: values
 * have one byte per character, and 0xA0 may be the last byte of a UTF-8 character.
 */
function canonicalValue(headers: Headers, name: string): string {
  const value = headers.get(name);
  if (value === undefined) return '';
  let start = 0;
  let end = value.length;
  while (start < end && isBlank(value.charCodeAt(start))) start += 1;
  while (end > start && isBlank(value.charCodeAt(end - 1))) end -= 1;
  const trimmed = value.slice(start, end);
  return trimmed.includes('  ') ? trimmed.replaceAll(/ {2,}/g, ' ') : trimmed;
}

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}
