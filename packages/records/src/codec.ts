import { Packr } from 'msgpackr';

/**
 * MessagePack without extensions for classes or shared structures. Equal values with equal
 * insertion order therefore have equal bytes on every replica. Decoded bytes are Buffer views of
 * the input. The names in a map are data: `toJSON` is no hook, and `__proto__` stays as it is.
 */
const OPTIONS = { useRecords: false, moreTypes: false, useToJSON: false };
const packr = new Packr({ ...OPTIONS, mapsAsObjects: true });
/** A slower decoder that returns Maps. Unlike `packr`, it preserves the key `__proto__`. */
const exactPackr = new Packr({ ...OPTIONS, mapsAsObjects: false });
const PROTO = Buffer.from('__proto__');

/**
 * When to replace `packr`'s shared output buffer, and the new size. The buffer grows to four times
 * the largest result and never shrinks, so each retained small result would pin megabytes.
 */
const SHARED = { resultBytesMax: 256 * 1024, firstBytes: 8 * 1024 };

/** Encodes a value as MessagePack. The result shares a buffer: copy it to retain many for long. */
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
