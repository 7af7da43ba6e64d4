import { secureBytes, StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { encryptedSize } from '@azimuth/records';
import type { EncryptedStream, VersionBody } from '@azimuth/records';

import { BodyDigests } from './checksums/checksum';
import { decompressingReader } from './compressed-blob';
import type { DataPath } from './data-path';
import { decryptingReader, encryptingSink } from './encrypted-chunks';
import type { BodyKey } from './encrypted-chunks';

/**
 * Wraps a data path to encrypt one version's body. Digests cover the plaintext. The erasure code
 * and the page checksums see only ciphertext, so repair and scrub need no key (E-10).
 *
 * @param firstNumber the first write's part number, or 0 if not multipart. Each write adds one.
 */
export function encryptedDataPath(stored: DataPath, keys: BodyKey, firstNumber = 0): DataPath {
  let nextNumber = firstNumber;
  return {
    async write(source, options) {
      const { sizeBytes } = options;
      // The nonce must not come from a seeded generator: reuse would reveal the plaintext.
      const stream = {
        number: nextNumber,
        sizeBytes,
        nonce: secureBytes(8).toString('hex'),
      };
      nextNumber += 1;
      const digests = await BodyDigests.open(options.digests, sizeBytes);
      const readInto: ByteSource['readInto'] = (sink) => {
        const encrypt = encryptingSink(keys, stream, sink);
        return source.readInto((chunk) => {
          digests.update(chunk);
          return encrypt(chunk);
        });
      };
      const sizes = { sizeBytes: encryptedSize([stream]), nominalBytes: sizeBytes, digests: [] };
      const { data } = await stored.write({ readInto }, Object.assign({}, options, sizes));
      return { data: { streams: [stream], ...data }, sizeBytes, digests: await digests.finish() };
    },
    async read(body, range, sink, signal, sender) {
      const chunks = ciphertextOf(body);
      let [plainStart, storedStart] = [0, 0];
      for (const stream of orderedStreams(body)) {
        const { plainBytes } = stream;
        const sizeBytes = plainBytes ?? stream.sizeBytes;
        const part = {
          from: Math.max(0, range.from - plainStart),
          to: Math.min(sizeBytes, range.to - plainStart),
        };
        if (part.from < part.to) {
          const read = decryptingReader(keys, stream, (inStream, into) =>
            stored.read(
              chunks,
              { ...inStream, from: storedStart + inStream.from, to: storedStart + inStream.to },
              into,
              signal,
              sender,
            ),
          );
          await (plainBytes === undefined ? read : decompressingReader(read, plainBytes))(
            part,
            sink,
          );
        }
        plainStart += sizeBytes;
        storedStart += encryptedSize([stream]);
      }
      if (plainStart < range.to)
        throw new StoreError('DECRYPTION_FAILED', { sizeBytes: plainStart });
    },
    discard: (blobs) => stored.discard(blobs),
  };
}

/** Returns a body's separately encrypted parts. Throws if they have been reordered. */
function orderedStreams({ streams = [] }: VersionBody): readonly EncryptedStream[] {
  if (streams.every(({ number }, index) => number > (streams[index - 1]?.number ?? -1)))
    return streams;
  throw new StoreError('DECRYPTION_FAILED', { reason: 'parts out of order' });
}

/** An encrypted body as its stored bytes, for callers that copy them without a key. */
export function ciphertextOf({ inline, blobs }: VersionBody): VersionBody {
  return { inline, blobs, parts: null };
}
