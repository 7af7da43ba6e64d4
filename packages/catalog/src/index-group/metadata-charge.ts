/** Computes how many bytes a metadata record counts against a size quota. Pure. See decision 47. */
import { sumOf } from '@azimuth/common';
import type { MetadataBudget, VersionAttributes } from '@azimuth/records';

/** Bytes counted against the size quota for each record's fixed fields and index entries. */
const OVERHEAD_BYTES = 200;

/** The account or bucket whose size quota covers the records of a bucket. */
export type Payer = Omit<MetadataBudget, 'bytes'>;

/**
 * Returns the bytes that a record counts against a size quota. The key counts twice, as related
 * records repeat it. Never change the formula: stored usage totals were computed with it.
 */
export function chargeOf(key: Buffer, attributes: Partial<VersionAttributes> = {}): number {
  const { headers, userMetadata, tags, acl, encryption, legalHold, replica } = attributes;
  const chosen = [headers, userMetadata, tags, acl, encryption, legalHold, replica];
  return OVERHEAD_BYTES + 2 * key.length + sumOf(chosen.map(textBytesOf));
}

/** Sums string and field name bytes. Null counts as absent, so a stored value measures the same. */
function textBytesOf(value: unknown): number {
  if (typeof value === 'string') return Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return 0;
  const fields = Object.entries(value).filter(([, field]) => field != null);
  return sumOf(fields.flat().map(textBytesOf));
}
