import { required } from '@azimuth/common';
import type { StoredChecksum, VersionBody, VersionHead } from '@azimuth/records';
import { contentRange, decideRange, invalidRequest, S3Error } from '@azimuth/s3-protocol';
import type { ByteRange, Headers, Query } from '@azimuth/s3-protocol';

import { checksumResponseHeaders, isChecksumWanted } from '../../checksums/checksum-headers';
import { isRangeFresh } from '../../headers/precondition';
import { parsePartNumber } from '../../multipart/part-number';

export interface ObjectSelection {
  readonly status: 200 | 206;
  readonly range: ByteRange;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Selects the bytes that the Range header or `partNumber` asks for. `body`, the object's data
 * layout, is needed only to locate a part of a multipart object.
 *
 * @throws S3Error InvalidRange, InvalidPartNumber (M-12), InvalidRequest for both at once.
 */
export function selectBytes(
  request: { readonly headers: Headers; readonly query: Query },
  head: VersionHead,
  body: VersionBody | null,
): ObjectSelection {
  const { headers } = request;
  const partNumber = parsePartNumber(request.query);
  const isWanted = isChecksumWanted(headers);
  if (partNumber !== null) {
    if (headers.has('range')) {
      throw invalidRequest('Cannot specify both Range header and partNumber query parameter');
    }
    return selectPart(partNumber, head, body, isWanted);
  }

  const isFresh = isRangeFresh(headers.get('if-range'), head);
  return selectRange(isFresh ? headers.get('range') : undefined, head, isWanted);
}

/** Applies a Range header, with the checksum only if `isWanted`. @throws S3Error InvalidRange */
export function selectRange(
  rangeHeader: string | undefined,
  { sizeBytes, checksum }: Pick<VersionHead, 'sizeBytes' | 'checksum'>,
  isWanted: boolean,
): ObjectSelection {
  const decision = decideRange(rangeHeader, sizeBytes);
  switch (decision.kind) {
    case 'unsatisfiable':
      throw new S3Error(
        'InvalidRange',
        { RangeRequested: rangeHeader ?? '', ActualObjectSize: sizeBytes },
        { headers: { 'content-range': `bytes */${sizeBytes}` } },
      );
    case 'whole':
      return whole({ from: 0, to: sizeBytes }, isWanted ? checksum : null);
    case 'partial': {
      // When the range covers the whole object, the client can still verify the checksum (KC-7).
      const isWhole = decision.range.to - decision.range.from === sizeBytes;
      return partial(decision.range, sizeBytes, isWanted && isWhole ? checksum : null);
    }
  }
}

function whole(range: ByteRange, checksum: StoredChecksum | null): ObjectSelection {
  const headers = { 'content-length': String(range.to - range.from) };
  return { status: 200, range, headers: Object.assign(headers, checksumResponseHeaders(checksum)) };
}

/** Describes the 206 response for a range or part. An empty range gets status 200 instead. */
function partial(
  range: ByteRange,
  sizeBytes: number,
  checksum: StoredChecksum | null,
): ObjectSelection {
  if (range.from === range.to) return whole(range, checksum);
  return {
    status: 206,
    range,
    headers: {
      'content-length': String(range.to - range.from),
      'content-range': contentRange(range, sizeBytes),
      ...checksumResponseHeaders(checksum),
    },
  };
}

function selectPart(
  partNumber: number,
  head: VersionHead,
  body: VersionBody | null,
  isChecksumWanted: boolean,
): ObjectSelection {
  if (head.partsCount === 0) {
    if (partNumber !== 1) throw invalidPartNumber(partNumber, 1);
    return partial(
      { from: 0, to: head.sizeBytes },
      head.sizeBytes,
      isChecksumWanted ? head.checksum : null,
    );
  }

  const part = findPart(partNumber, head, body);
  if (part === null) throw invalidPartNumber(partNumber, head.partsCount);
  const range = { from: part.from, to: part.from + part.sizeBytes };
  const selection = partial(range, head.sizeBytes, isChecksumWanted ? part.checksum : null);
  const headers = { ...selection.headers, 'x-amz-mp-parts-count': String(head.partsCount) };
  return { ...selection, headers };
}

/** A part of a multipart object. `from` is its byte offset in the body. */
export interface LocatedPart extends Pick<VersionHead, 'sizeBytes' | 'etag' | 'checksum'> {
  readonly from: number;
}

/** Returns a part's offset, size, ETag and checksum; null if the object has no such part. */
export function findPart(
  partNumber: number,
  head: VersionHead,
  body: VersionBody | null,
): LocatedPart | null {
  let from = 0;
  for (const part of required(body?.parts, 'parts of a multipart object')) {
    const { sizeBytes, etag, checksum: value } = part;
    if (part.partNumber === partNumber) {
      const checksum =
        value === null || head.checksum === null ? null : { ...head.checksum, value };
      return { from, sizeBytes, etag, checksum };
    }
    from += sizeBytes;
  }
  return null;
}

function invalidPartNumber(requested: number, count: number): S3Error {
  return new S3Error('InvalidPartNumber', {
    PartNumberRequested: requested,
    ActualPartCount: count,
  });
}
