import {
  decodeRecord,
  encodeRecord,
  fieldsExcept,
  headOfFields,
  listEntryOf,
} from '@azimuth/records';
import type {
  BlobRef,
  ListEntry,
  ListFields,
  OtherFields,
  IndexQueries,
  OutboxEntry,
  PartRecord,
  StoredChecksum,
  VersionBody,
  VersionHead,
} from '@azimuth/records';

/**
 * Compact encodings for the numerous index records: MessagePack arrays, because field names would
 * take half the space. A version's metadata (head) is two arrays, so that listings decode only the
 * first: [length of the first array, u16][first array][second array].
 *
 * Optional fields of heads and blobs follow as one map. So a new field needs no change here, and a
 * node preserves fields that it does not know.
 */

/** MessagePack `[]` and `nil`: the blob list and part list of an object that is stored inline. */
const NO_BLOBS_NO_PARTS = Buffer.from([0x90, 0xc0]);
const TRUE = 0xc3;
const TEXT_8 = 0xd9;
/** Sizes of the MessagePack numbers that do not fit into their first byte, by this byte. */
const NUMBER_BYTES: Readonly<Record<number, number>> = {
  0xcb: 9,
  0xcc: 2,
  0xcd: 3,
  0xce: 5,
  0xcf: 9,
};

/** A version's metadata, with the sequence numbers of its key's adjacent versions; 0 means none. */
export interface StoredVersion {
  readonly head: VersionHead;
  readonly olderSequence: number;
  /** The next newer version; 0 for the current version. */
  readonly newerSequence: number;
  /** The sequence number of the key's version with id `null`. Set only in the current version. */
  readonly nullSequence: number;
}

type LaterFields = Readonly<Record<string, unknown>>;

/** Appends to `fields` one map of the properties of `record` that are not in `placed`, if any. */
function withLaterFields(
  fields: readonly unknown[],
  record: object,
  placed: ReadonlySet<string>,
): readonly unknown[] {
  const later = fieldsExcept(record, placed);
  return Object.keys(later).length === 0 ? fields : [...fields, later];
}

const PLACED_IN_HEAD: ReadonlySet<string> = new Set<keyof VersionHead>([
  'key',
  'versionId',
  'sequence',
  'isDeleteMarker',
  'sizeBytes',
  'etag',
  'lastModifiedMs',
  'storageClass',
  'owner',
  'headers',
  'userMetadata',
  'checksum',
  'partsCount',
  'tags',
  'acl',
]);

function listFieldsOfHead(head: VersionHead): ListFields {
  return [
    head.isDeleteMarker,
    head.sizeBytes,
    head.etag,
    head.lastModifiedMs,
    head.storageClass,
    head.owner,
    head.checksum?.algorithm ?? null,
    head.checksum?.type ?? null,
  ];
}

export function listEntryOfHead(head: VersionHead): ListEntry {
  return listEntryOf(head.key, listFieldsOfHead(head));
}

export function encodeVersion(version: StoredVersion): Buffer {
  const { head } = version;
  const second: OtherFields = [
    head.versionId,
    head.sequence,
    version.olderSequence,
    version.newerSequence,
    version.nullSequence,
    head.headers,
    head.userMetadata,
    head.checksum?.value ?? null,
    head.partsCount,
    head.tags,
    head.acl,
  ];
  const all = withLaterFields(second, head, PLACED_IN_HEAD);
  return joinTwo(encodeRecord(listFieldsOfHead(head)), encodeRecord(all));
}

export function decodeVersion(key: string, content: Buffer): StoredVersion {
  const [firstBytes, secondBytes] = splitTwo(content);
  const first = decodeRecord(firstBytes) as ListFields;
  const second = decodeRecord(secondBytes) as OtherFields;
  return {
    head: headOfFields(key, first, second),
    olderSequence: second[2],
    newerSequence: second[3],
    nullSequence: second[4],
  };
}

/** Returns the fields of a version that a list shows. */
export function decodeListEntry(key: string, content: Buffer): ListEntry {
  return listEntryOf(key, decodeRecord(listFieldsOf(content)) as ListFields);
}

export function listFieldsOf(content: Buffer): Buffer {
  return content.subarray(2, 2 + content.readUInt16BE(0));
}

/** Returns an encoded version record without its two-byte length prefix. */
export function allFieldsOf(content: Buffer): Buffer {
  return content.subarray(2);
}

/** Tests an encoded version's `olderSequence` in place, by skipping its id and its sequence. */
export function hasOlderVersion(content: Buffer): boolean {
  let at = 2 + content.readUInt16BE(0) + 1;
  at += content[at] === TEXT_8 ? 2 + content.readUInt8(at + 1) : 1 + (content.readUInt8(at) & 0x1f);
  at += NUMBER_BYTES[content.readUInt8(at)] ?? 1;
  return content[at] !== 0;
}

/** True if an encoded version is a delete marker. Reads only its first field, the flag. */
export function isDeleteMarker(content: Buffer): boolean {
  return content[3] === TRUE;
}

const PLACED_IN_BLOB: ReadonlySet<string> = new Set<keyof BlobRef>([
  'blobId',
  'pgId',
  'sizeBytes',
  'profile',
  'blockBytes',
  'isReduced',
]);

type BlobFields = [
  blobId: string,
  pgId: number,
  sizeBytes: number,
  k: number,
  m: number,
  blockBytes: number,
  isReduced: boolean,
  later?: LaterFields,
];

function blobFields(blob: BlobRef): readonly unknown[] {
  const { blobId, pgId, sizeBytes, profile, blockBytes, isReduced } = blob;
  const fields: BlobFields = [blobId, pgId, sizeBytes, profile.k, profile.m, blockBytes, isReduced];
  return withLaterFields(fields, blob, PLACED_IN_BLOB);
}

function blobOfFields(fields: BlobFields): BlobRef {
  const [blobId, pgId, sizeBytes, k, m, blockBytes, isReduced, later] = fields;
  return { blobId, pgId, sizeBytes, profile: { k, m }, blockBytes, isReduced, ...later };
}

/** Encodes a version's inline data or blob list. Returns pieces, to avoid copying the data. */
export function encodeBody(body: VersionBody): readonly Uint8Array[] {
  const { inline, blobs, parts } = body;
  const more = streamFields(body);
  if (inline === null) return [encodeRecord([null, blobs.map(blobFields), parts, ...more])];
  const isPlain = blobs.length === 0 && parts === null;
  const rest = isPlain
    ? [NO_BLOBS_NO_PARTS]
    : [encodeRecord(blobs.map(blobFields)), encodeRecord(parts)];
  return [
    headOfInline(0x93 + more.length, inline.length),
    inline,
    ...rest,
    ...more.map(encodeRecord),
  ];
}

type StreamFields = [number: number, sizeBytes: number, nonce: string, plainBytes: number | null];

function streamFields({ streams }: Pick<VersionBody, 'streams'>): StreamFields[][] {
  if (streams === undefined) return [];
  return [
    streams.map((each) => [each.number, each.sizeBytes, each.nonce, each.plainBytes ?? null]),
  ];
}

function streamsOfFields(fields: StreamFields[] | undefined): Pick<VersionBody, 'streams'> {
  if (fields === undefined) return {};
  return {
    streams: fields.map(([number, sizeBytes, nonce, plainBytes]) => ({
      number,
      sizeBytes,
      nonce,
      ...(plainBytes !== null && { plainBytes }),
    })),
  };
}

/** Returns `arrayByte`, a MessagePack array header, followed by the header of a binary string. */
function headOfInline(arrayByte: number, lengthBytes: number): Buffer {
  if (lengthBytes < 0x100) return Buffer.from([arrayByte, 0xc4, lengthBytes]);
  if (lengthBytes < 0x10000) {
    return Buffer.from([arrayByte, 0xc5, lengthBytes >>> 8, lengthBytes & 0xff]);
  }
  const head = Buffer.from([arrayByte, 0xc6, 0, 0, 0, 0]);
  head.writeUInt32BE(lengthBytes, 2);
  return head;
}

export function decodeBody(content: Buffer): VersionBody {
  const [inline, blobs, parts, streams] = decodeRecord(content) as [
    Uint8Array | null,
    BlobFields[],
    VersionBody['parts'],
    StreamFields[]?,
  ];
  return { inline, blobs: blobs.map(blobOfFields), parts, ...streamsOfFields(streams) };
}

/** A blob in use, with the version or part that uses it. */
export type BlobReference = NonNullable<IndexQueries['ResolveBlobs']['result'][number]>;

export function encodeBlobReference({ blob, owner, isLost }: BlobReference): Buffer {
  const { bucketId, key, sequence, uploadId, partNumber } = owner;
  const fields = [blobFields(blob), bucketId, key, sequence, uploadId, partNumber];
  return encodeRecord(isLost === true ? [...fields, true] : fields);
}

export function decodeBlobReference(content: Buffer): BlobReference {
  const [blob, bucketId, key, sequence, uploadId, partNumber, isLost] = decodeRecord(content) as [
    BlobFields,
    string,
    string,
    number | null,
    string | null,
    number | null,
    true?,
  ];
  const owner = { bucketId, key, sequence, uploadId, partNumber };
  return { blob: blobOfFields(blob), owner, ...(isLost && { isLost }) };
}

export type OutboxRecord = Omit<OutboxEntry, 'id' | 'kind'>;

export function encodeOutboxRecord(record: OutboxRecord): Buffer {
  return encodeRecord([blobFields(record.blob), record.shardIndexes, record.createdMs]);
}

export function decodeOutboxRecord(content: Buffer): OutboxRecord {
  const [blob, shardIndexes, createdMs] = decodeRecord(content) as [BlobFields, number[], number];
  return { blob: blobOfFields(blob), shardIndexes, createdMs };
}

/** Encodes a part as two arrays: the fields that ListParts shows, then the data location. */
export function encodePart(part: PartRecord): Buffer {
  const { partNumber, etag, sizeBytes, lastModifiedMs, checksum } = part;
  const first = [partNumber, etag, sizeBytes, lastModifiedMs, checksum];
  const second = [part.inline, part.blobs.map(blobFields), ...streamFields(part)];
  return joinTwo(encodeRecord(first), encodeRecord(second));
}

export type PartSummary = Omit<PartRecord, 'inline' | 'blobs'>;

export function decodePartSummary(content: Buffer): PartSummary {
  const [partNumber, etag, sizeBytes, lastModifiedMs, checksum] = decodeRecord(
    splitTwo(content)[0],
  ) as [number, string, number, number, StoredChecksum | null];
  return { partNumber, etag, sizeBytes, lastModifiedMs, checksum };
}

export function decodePart(content: Buffer): PartRecord {
  const [inline, blobs, streams] = decodeRecord(splitTwo(content)[1]) as [
    Uint8Array | null,
    BlobFields[],
    StreamFields[]?,
  ];
  return {
    ...decodePartSummary(content),
    inline,
    blobs: blobs.map(blobOfFields),
    ...streamsOfFields(streams),
  };
}

function joinTwo(first: Buffer, second: Buffer): Buffer {
  const joined = Buffer.allocUnsafe(2 + first.length + second.length);
  joined.writeUInt16BE(first.length, 0);
  first.copy(joined, 2);
  second.copy(joined, 2 + first.length);
  return joined;
}

function splitTwo(content: Buffer): [Buffer, Buffer] {
  const middle = 2 + content.readUInt16BE(0);
  return [content.subarray(2, middle), content.subarray(middle)];
}
