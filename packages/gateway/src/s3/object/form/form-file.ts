import { BodyDigests, joinData } from '@azimuth/cluster-client';
import type { WriteOptions, WrittenBody } from '@azimuth/cluster-client';
import { required } from '@azimuth/common';
import type { ByteSink, ByteSource } from '@azimuth/common';
import type { CommittedData } from '@azimuth/records';
import { FORM_BYTES_MAX, S3Error } from '@azimuth/s3-protocol';
import type { PostFormReader } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../operation';
import { UPLOAD_SIZE_BYTES_MAX } from '../write/request-content';
import type { FileSizeRange } from './post-policy';

export interface FormFileLimits {
  readonly requestBytes: number;
  readonly range: FileSizeRange;
}

/**
 * Stores a POST form's file. A blob's length must be known before it is written, but the file's is
 * not: the request also holds up to `FORM_BYTES_MAX` of other fields. So as many bytes as the file
 * is sure to have are streamed into one blob, and the rest is buffered and written to a second.
 *
 * @throws S3Error EntityTooLarge as soon as the file is too large, EntityTooSmall,
 *   MalformedPOSTRequest, MaxPostPreDataLengthExceededError.
 */
export async function writeFormFile(
  form: PostFormReader,
  { requestBytes, range }: FormFileLimits,
  options: Omit<WriteOptions, 'sizeBytes'>,
  context: OperationContext,
): Promise<WrittenBody> {
  const bodyDigests = await BodyDigests.open(options.digests);
  const file = new FileSource(form, range, bodyDigests);
  // The file's size is unknown, but the other form fields have a size limit, so the request length
  // gives a lower bound. Stream about that much as one blob, and write the rest as a second. Both
  // must exceed `inlineBytesMax`, because an object cannot mix inline data and blobs.
  const { inlineBytesMax } = context.view.map().settings;
  const certainBytes = requestBytes - FORM_BYTES_MAX - (inlineBytesMax + 1);
  if (certainBytes > range.maxBytes || certainBytes > UPLOAD_SIZE_BYTES_MAX) {
    throw tooLarge(certainBytes, range);
  }

  const parts: CommittedData[] = [];
  try {
    if (certainBytes > inlineBytesMax) {
      const source: ByteSource = { readInto: (sink) => file.readExactly(certainBytes, sink) };
      const write = { ...options, sizeBytes: certainBytes, digests: [] };
      parts.push((await context.dataPath.write(source, write)).data);
    }
    const rest = await file.readRest();
    // If the start of the file went into a blob, the rest must not be small enough to be stored
    // inline. It can be that small only if the other form fields exceeded their size limit.
    if (parts.length > 0 && rest.length <= inlineBytesMax) {
      throw new S3Error('MaxPostPreDataLengthExceededError');
    }
    const source: ByteSource = {
      async readInto(sink) {
        await sink(rest);
      },
    };
    const write = { ...options, sizeBytes: rest.length, digests: [] };
    parts.push((await context.dataPath.write(source, write)).data);
    if (file.sizeBytes < range.minBytes) {
      throw new S3Error('EntityTooSmall', {
        ProposedSize: file.sizeBytes,
        MinSizeAllowed: range.minBytes,
      });
    }
  } catch (error) {
    context.dataPath.discard(parts.flatMap(({ blobs }) => blobs));
    throw error;
  }
  const data = parts.length === 1 ? required(parts[0], 'data') : joinData(parts);
  return { data, digests: await bodyDigests.finish(), sizeBytes: file.sizeBytes };
}

function tooLarge(sizeBytes: number, range: FileSizeRange): S3Error {
  return new S3Error('EntityTooLarge', {
    ProposedSize: sizeBytes,
    MaxSizeAllowed: Math.min(range.maxBytes, UPLOAD_SIZE_BYTES_MAX),
  });
}

/** Reads the content of the file part, and computes its digests and its size on the way. */
class FileSource {
  readonly #form: PostFormReader;
  readonly #range: FileSizeRange;
  readonly #digests: BodyDigests;
  #sizeBytes = 0;
  /** The unconsumed remainder of the last chunk. */
  #left: Buffer | null = null;

  constructor(form: PostFormReader, range: FileSizeRange, digests: BodyDigests) {
    this.#form = form;
    this.#range = range;
    this.#digests = digests;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async readExactly(sizeBytes: number, sink: ByteSink): Promise<void> {
    let missingBytes = sizeBytes;
    while (missingBytes > 0) {
      const piece = await this.#next();
      // The caller asks only for bytes that the file must have, given the request's size and the
      // size limit of the other form fields. So an early end means that they exceeded that limit.
      if (piece === null) throw new S3Error('MaxPostPreDataLengthExceededError');
      const wanted = piece.subarray(0, missingBytes);
      if (wanted.length < piece.length) this.#left = piece.subarray(wanted.length);
      missingBytes -= wanted.length;
      await sink(wanted);
    }
  }

  async readRest(): Promise<Buffer> {
    const pieces: Buffer[] = [];
    for (;;) {
      const piece = await this.#next();
      if (piece === null) return Buffer.concat(pieces);
      pieces.push(Buffer.from(piece));
    }
  }

  async #next(): Promise<Buffer | null> {
    const left = this.#left;
    this.#left = null;
    if (left !== null) return left;
    const piece = await this.#form.nextPiece();
    if (piece === null) return null;
    this.#sizeBytes += piece.length;
    if (this.#sizeBytes > Math.min(this.#range.maxBytes, UPLOAD_SIZE_BYTES_MAX)) {
      throw tooLarge(this.#sizeBytes, this.#range);
    }
    this.#digests.update(piece);
    return piece;
  }
}
