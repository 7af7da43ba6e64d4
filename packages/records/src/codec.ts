import { Packr } from 'msgpackr';

/**
 * MessagePack without extensions for classes or shared structures. Equal values with equal
 * insertion order therefore have equal bytes on every replica. Decoded bytes are Buffer views of
 * the input. The names in a map are data: `toJSON` is no hook, and `__proto__` stays as it is.
 */
const OPTIONS = { useRecords: false, moreTypes: false, useToJSON: false };
const packr = new Packr({ ...OPTIONS, mapsAsObjects: true });
/** `packr` renames `__proto__`. This one keeps it, but it returns Maps and is slower. */
const exactPackr = new Packr({ ...OPTIONS, mapsAsObjects: false });
const PROTO = Buffer.from('__proto__');

/**
 * `packr` returns views of one shared buffer, which grows to four times its largest result and
 * never shrinks. Each small result that somebody keeps would then keep megabytes.
 */
const SHARED = { resultBytesMax: 256 * 1024, firstBytes: 8 * 1024 };

/** The result shares its memory with others. Copy it if you keep many for long. */
export function encodeRecord(value: unknown): Buffer {
  const bytes = packr.pack(value);
  if (bytes.length > SHARED.resultBytesMax)
    packr.useBuffer(Buffer.allocUnsafeSlow(SHARED.firstBytes));
  return bytes;
}

/**
 * Decodes bytes. The caller must have verified their checksum or received them from a known peer
 * over TLS.
 */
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
