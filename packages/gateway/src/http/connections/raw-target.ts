import { Buffer } from 'node:buffer';

export interface ParserError extends Error {
  readonly code?: string;
  readonly rawPacket?: Buffer;
  /** Offset of the invalid byte in `rawPacket`. */
  readonly bytesParsed?: number;
}

const LINE_FEED = 0x0a;
const RAW_BYTES = /[\u0080-\u00ff]/g;
/**
 * Matches a request line that is cut off within its URL. It is not anchored at the start, since the
 * previous request's body may precede it. It cannot match just the tail of a longer method name,
 * because no HTTP method ends in one of these.
 */
const BEGINNING = /(?:GET|HEAD|PUT|POST|DELETE|OPTIONS) +[^ ]*$/;

/**
 * Repairs a request that Node's parser refused because of raw UTF-8 bytes in its target. Some
 * clients send keys like that. A signature covers the target with these bytes escaped, so we may
 * escape them first.
 *
 * @param earlier the bytes of the request that arrived before the last packet.
 * @returns the request and the bytes after it. Null when the request has another fault, or when its
 *   beginning is missing.
 */
export function repairedRequest(
  { code, rawPacket, bytesParsed = 0 }: ParserError,
  earlier: Buffer | null,
): Buffer | null {
  if (code !== 'HPE_INVALID_URL' || rawPacket === undefined) return null;
  const bytes = earlier === null ? rawPacket : Buffer.concat([earlier, rawPacket]);
  const refusedAt = bytes.length - rawPacket.length + bytesParsed;
  const begin = bytes.toString('latin1', 0, refusedAt).search(BEGINNING);
  if (begin < 0) return null;
  const lineEnd = bytes.indexOf(LINE_FEED, refusedAt);
  const end = lineEnd < 0 ? bytes.length : lineEnd;
  const line = bytes.toString('latin1', begin, end);
  const escaped = line.replaceAll(
    RAW_BYTES,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`,
  );
  if (escaped === line) return null;
  return Buffer.concat([Buffer.from(escaped, 'latin1'), bytes.subarray(end)]);
}
