/** Computes how many bytes an index record counts against a size quota. Pure. See decision 47. */
import { sumOf } from '@azimuth/common';
import type { MetadataBudget, VersionAttributes } from '@azimuth/records';

/** Flat charge per record, for its fixed fields and its secondary index entries. */
const OVERHEAD_BYTES = 200;

/** The account or bucket whose size quota covers the records of a bucket. */
export type Payer = Omit<MetadataBudget, 'bytes'>;

/**
 * Returns the bytes that a record counts against a size quota. The key counts twice, because a body
 * record or queue entry repeats it. Replicas store sums of the results: never change the formula.
 */
export function chargeOf(key: Buffer, attributes: Partial<VersionAttributes> = {}): number {
  const { headers, userMetadata, tags, acl, encryption, legalHold, replica } = attributes;
  const chosen = [headers, userMetadata, tags, acl, encryption, legalHold, replica];
  return OVERHEAD_BYTES + 2 * key.length + sumOf(chosen.map(textBytesOf));
}

/** Sums the bytes of all strings and field names in a value. Null fields count as absent. */
function textBytesOf(value: unknown): number {
  if (typeof value === 'string') return Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return 0;
  const fields = Object.entries(value).filter(([, field]) => field != null);
  return sumOf(fields.flat().map(textBytesOf));
}
