import { Packr } from 'msgpackr';

/**
 * Plain MessagePack, so that equal values with equal key order encode to the same bytes on every
 * replica. Decoded binary values are views of the input buffer. Keys named `toJSON` or `__proto__`
 * are treated like any other key.
 */
const OPTIONS = { useRecords: false, moreTypes: false, useToJSON: false };
const packr = new Packr({ ...OPTIONS, mapsAsObjects: true });
/** A slower decoder that returns Maps. Unlike `packr`, it preserves the key `__proto__`. */
const exactPackr = new Packr({ ...OPTIONS, mapsAsObjects: false });
const PROTO = Buffer.from('__proto__');

/**
 * After a result over `resultBytesMax`, `packr` gets a new output buffer of `firstBytes`. Its
 * buffer never shrinks and results are views of it, so small ones would otherwise pin megabytes.
 */
const SHARED = { resultBytesMax: 256 * 1024, firstBytes: 8 * 1024 };

/** Encodes a value as MessagePack. The result pins a larger buffer, so copy it to keep it long. */
export function encodeRecord(value: unknown): Buffer {
  const bytes = packr.pack(value);
  if (bytes.length > SHARED.resultBytesMax)
    packr.useBuffer(Buffer.allocUnsafeSlow(SHARED.firstBytes));
  return bytes;
}

/** Decodes MessagePack. The bytes must be checksummed, or come from a known peer over TLS. */
export function decodeRecord(bytes: Uint8Array): unknown {
  return mayNameProto(bytes) ? withObjects(exactPackr.unpack(bytes)) : packr.unpack(bytes);
}

function mayNameProto(bytes: Uint8Array): boolean {
  if (bytes.length <= PROTO.length) return false;
  return (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).includes(PROTO);
}

function withObjects(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withObjects);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries(Array.from(value, ([name, each]) => [name, withObjects(each)]));
}
