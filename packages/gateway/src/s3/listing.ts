import { jsonOf } from '@azimuth/common';
import type { ListPosition } from '@azimuth/records';
import { encodeKey, invalidArgument } from '@azimuth/s3-protocol';
import type { Query } from '@azimuth/s3-protocol';
import * as z from 'zod';

import type { OperationContext } from './operation';

export const PAGE_LENGTH_MAX = 1000;
const INT32_MAX = 2_147_483_647;

export type ListingParameters = Readonly<ReturnType<typeof parseListingParameters>>;

/** Parses the query parameters common to all listings. `limitName` names the page size. */
export function parseListingParameters(query: Query, limitName: 'max-keys' | 'max-uploads') {
  const encodingType = parseEncodingType(query);
  return {
    prefix: query.get('prefix') ?? '',
    delimiter: query.get('delimiter') ?? '',
    /** Maximum number of keys and common prefixes together; at most PAGE_LENGTH_MAX. */
    limit: parseLimit(query, limitName),
    encodingType,
    encode: encodingType === 'url' ? encodeKey : (key: string) => key,
  };
}

/** Reads a page length. Values above PAGE_LENGTH_MAX are reduced to it without an error (K-2). */
export function parseLimit(query: Query, name: 'max-keys' | 'max-uploads' | 'max-parts'): number {
  return Math.min(parseCount(query, name, PAGE_LENGTH_MAX), PAGE_LENGTH_MAX);
}

/** Reads a query parameter that is an integer between 0 and 2147483647. */
export function parseCount(query: Query, name: string, whenAbsent: number): number {
  const text = query.get(name);
  if (text === undefined || text === '') return whenAbsent;
  const count = /^\+?[0-9]+$/.test(text) ? Number(text) : Number.NaN;
  if (!(count <= INT32_MAX)) {
    const argument = name === 'max-keys' ? 'maxKeys' : name;
    throw invalidArgument(
      `Argument ${argument} must be an integer between 0 and ${INT32_MAX}`,
      argument,
      text,
    );
  }
  return count;
}

function parseEncodingType(query: Query): 'url' | null {
  const text = query.get('encoding-type');
  if (text === undefined || text === '') return null;
  if (text.toLowerCase() !== 'url') {
    throw invalidArgument('Invalid Encoding Method specified in Request', 'encoding-type', text);
  }
  return 'url';
}

/**
 * The common prefix of a key, including the delimiter; null when the key is listed by itself. Use
 * it only for keys that begin with `prefix`.
 */
export function commonPrefixOf(key: string, prefix: string, delimiter: string): string | null {
  if (delimiter === '' || !key.startsWith(prefix)) return null;
  const at = key.indexOf(delimiter, prefix.length);
  return at === -1 ? null : key.slice(0, at + delimiter.length);
}

/**
 * Returns where a listing continues after `marker`. If the delimiter rolls the marker up into a
 * common prefix, all keys under that prefix are skipped (K-3).
 */
export function positionAfter(
  marker: string,
  { prefix, delimiter }: Pick<ListingParameters, 'prefix' | 'delimiter'>,
): ListPosition | null {
  if (marker === '') return null;
  const rolledUp = commonPrefixOf(marker, prefix, delimiter);
  return rolledUp === null ? { key: marker, isPrefix: false } : { key: rolledUp, isPrefix: true };
}

const TOKEN_SCHEMA = jsonOf(z.tuple([z.literal(1), z.boolean(), z.string()]));

/** Encodes a listing position as an opaque continuation token. */
export function encodeToken(position: ListPosition): string {
  const token: z.infer<typeof TOKEN_SCHEMA> = [1, position.isPrefix, position.key];
  return Buffer.from(JSON.stringify(token)).toString('base64url');
}

/** Decodes a continuation token. @throws S3Error InvalidArgument when it is not valid (K-5). */
export function decodeToken(token: string): ListPosition {
  const parsed = TOKEN_SCHEMA.safeParse(Buffer.from(token, 'base64url').toString());
  if (!parsed.success) {
    throw invalidArgument(
      'The continuation token provided is incorrect',
      'continuation-token',
      token,
    );
  }
  const [, isPrefix, key] = parsed.data;
  return { key, isPrefix };
}

/** Returns `x-amz-bucket-region`, from which clients that guessed wrong learn the region. */
export function regionHeaders({ region }: OperationContext): Readonly<Record<string, string>> {
  return { 'x-amz-bucket-region': region };
}
