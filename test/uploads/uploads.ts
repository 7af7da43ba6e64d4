import { createHash, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';

import type { S3 } from '@aws-sdk/client-s3';

const MIB = 1024 * 1024;
const PIECE_BYTES = 256 * 1024;
const OBJECT_BYTES = 64 * MIB;
const PART_BYTES = 8 * MIB;
const PARTS = 4;

export const Bucket = 'uploads';

/** Stops each body in its middle, so that all of them are under way when the fault comes. */
class Gate {
  readonly arrivals: Promise<void>[] = [];
  open: () => void = () => undefined;
  readonly #opened = new Promise<void>((resolve) => (this.open = resolve));

  /** A stream, which the SDK cannot send again. */
  bodyOf(bytes: Buffer): { Body: Readable; ContentLength: number } {
    let arrive = (): void => undefined;
    this.arrivals.push(new Promise((resolve) => (arrive = resolve)));
    const opened = this.#opened;
    async function* pieces(): AsyncGenerator<Buffer> {
      for (let from = 0; from < bytes.length; from += PIECE_BYTES) {
        if (from === bytes.length / 2) {
          arrive();
          await opened;
        }
        yield bytes.subarray(from, from + PIECE_BYTES);
      }
    }
    return { Body: Readable.from(pieces(), { objectMode: false }), ContentLength: bytes.length };
  }
}

export interface Uploads {
  /** Lets the second halves of the bodies flow. */
  readonly resume: () => void;
  /** For each request, its error or null. */
  readonly ended: Promise<readonly (string | null)[]>;
  /** Completes the multipart upload, and returns the keys whose bytes differ. */
  verify(reader: S3): Promise<readonly string[]>;
}

/** Begins two PUTs of 64 MiB, one of them encrypted, and four parts of 8 MiB. */
export async function beginUploads(client: S3, prefix: string): Promise<Uploads> {
  const gate = new Gate();
  const bodies = new Map([
    [`${prefix}/plain`, randomBytes(OBJECT_BYTES)],
    [`${prefix}/encrypted`, randomBytes(OBJECT_BYTES)],
  ]);
  const multipart = { Bucket, Key: `${prefix}/parts` };
  const { UploadId } = await client.createMultipartUpload(multipart);
  const puts = [...bodies].map(([Key, bytes]) => {
    const ServerSideEncryption = Key.endsWith('encrypted') ? 'AES256' : undefined;
    return client.putObject({ Bucket, Key, ServerSideEncryption, ...gate.bodyOf(bytes) });
  });
  const whole = randomBytes(PARTS * PART_BYTES);
  bodies.set(multipart.Key, whole);
  const parts = Array.from({ length: PARTS }, async (_, index) => {
    const body = gate.bodyOf(whole.subarray(index * PART_BYTES, (index + 1) * PART_BYTES));
    const PartNumber = index + 1;
    const { ETag } = await client.uploadPart({ ...multipart, UploadId, PartNumber, ...body });
    return { PartNumber, ETag };
  });
  const ended = Promise.all([...puts, ...parts].map((request) => request.then(() => null, String)));
  await Promise.race([Promise.all(gate.arrivals), ended]);
  return {
    resume: gate.open,
    ended,
    async verify(reader) {
      const MultipartUpload = { Parts: await Promise.all(parts) };
      await client.completeMultipartUpload({ ...multipart, UploadId, MultipartUpload });
      const wrong: string[] = [];
      for (const [Key, bytes] of bodies) {
        const { Body } = await reader.getObject({ Bucket, Key });
        const hash = createHash('sha256');
        for await (const chunk of Body as Readable) hash.update(chunk as Buffer);
        if (!hash.digest().equals(createHash('sha256').update(bytes).digest())) wrong.push(Key);
        await client.deleteObject({ Bucket, Key });
      }
      return wrong;
    },
  };
}
