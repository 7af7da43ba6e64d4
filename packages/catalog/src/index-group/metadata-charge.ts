/** Computes how many bytes an index record counts against a size quota. Pure. See decision 47. */
import { sumOf } from '@azimuth/common';
import type { MetadataBudget, VersionAttributes } from '@azimuth/records';

/** Flat charge per record, for its fixed fields and its secondary index entries. */
const OVERHEAD_BYTES = 200;

/** The account or bucket whose size quota covers the records of a bucket. */
export type Payer = Omit<MetadataBudget, 'bytes'>;

/**
 * Returns the charge for a record, in bytes. Its key counts twice, because a body or a queue entry
 * repeats it. Replicated counters hold sums of these charges, so the formula must not change.
 */
export function chargeOf(key: Buffer, attributes: Partial<VersionAttributes> = {}): number {
  const { headers, userMetadata, tags, acl, encryption, legalHold, replica } = attributes;
  const chosen = [headers, userMetadata, tags, acl, encryption, legalHold, replica];
  return OVERHEAD_BYTES + 2 * key.length + sumOf(chosen.map(textBytesOf));
}

/** Sums a value's string bytes. Null counts as absent, so storing does not change the size. */
function textBytesOf(value: unknown): number {
  if (typeof value === 'string') return Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return 0;
  const fields = Object.entries(value).filter(([, field]) => field != null);
  return sumOf(fields.flat().map(textBytesOf));
}
