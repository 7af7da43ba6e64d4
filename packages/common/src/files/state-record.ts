/**
 * The encoding of small state files: a JSON object whose field `checksum` is the CRC-32C of the
 * compact JSON of its other fields. See docs/decisions/0052-state-records.md.
 */
import { crc32c } from '@node-rs/crc32';

import { StoreError } from '../store-error';
import type { FileSystem } from './file-system';

type Fields = Readonly<Record<string, unknown>>;

/** Encodes fields and their checksum as JSON. The checksum does not cover the indentation. */
export function encodeStateRecord(fields: object, { indent = 0 } = {}): string {
  return `${JSON.stringify({ ...fields, checksum: checksumOf(fields) }, null, indent)}\n`;
}

/**
 * Decodes a state record. Returns null if it is corrupt.
 *
 * @param options `isChecksumOptional` is for the files that release 1.0 writes as plain JSON
 */
export function decodeStateRecord(
  bytes: Buffer,
  { isChecksumOptional = false } = {},
): Fields | null {
  try {
    const { checksum, ...fields } = JSON.parse(bytes.toString()) as Fields;
    const isIntact = checksum === undefined ? isChecksumOptional : checksum === checksumOf(fields);
    return isIntact ? fields : null;
  } catch {
    return null;
  }
}

/**
 * Reads a file and decodes it with {@link decodeStateRecord}. Returns null if it is corrupt.
 *
 * @throws StoreError INVALID_ARGUMENT for an I/O error, which says nothing about the content
 */
export function readStateRecord(
  files: FileSystem,
  path: string,
  options: { readonly isChecksumOptional: boolean },
): Fields | null {
  try {
    return decodeStateRecord(files.readFileSync(path), options);
  } catch (error) {
    throw new StoreError('INVALID_ARGUMENT', { reason: `cannot read ${path}` }, error);
  }
}

function checksumOf(fields: object): string {
  return crc32c(JSON.stringify(fields)).toString(16).padStart(8, '0');
}
