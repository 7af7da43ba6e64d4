import { Buffer, isUtf8 } from 'node:buffer';

import { S3Error } from '../s3-error';
import type { PulledSource } from './pulled-source';

/**
 * Size limit of a PostObject form (`multipart/form-data`, RFC 7578), not counting its file.
 * `PostFormReader`, which parses the form, has these invariants:
 *
 * F1 Everything except the file's content, delimiters included, fits in `FORM_BYTES_MAX`. So the
 *    file is at most that much shorter than the request body.
 * F2 `#buffer` begins where reading stopped: after a delimiter, or inside a part's content.
 */
export const FORM_BYTES_MAX = 1024 * 1024;
const PART_HEADER_BYTES_MAX = 8 * 1024;
const PARTS_MAX = 1000;
const BOUNDARY_LENGTH_MAX = 70;

const CRLF = Buffer.from('\r\n');
const END_OF_HEADERS = Buffer.from('\r\n\r\n');
const DASHES = Buffer.from('--');

export interface FormPart {
  readonly name: string;
  /** Null for a field that is not a file. */
  readonly filename: string | null;
}

/**
 * Returns the boundary from a Content-Type header.
 *
 * @throws S3Error PreconditionFailed for another type than multipart/form-data,
 *   MalformedPOSTRequest.
 */
export function parseBoundary(contentType: string | undefined): string {
  const [type = ''] = (contentType ?? '').split(';', 1);
  if (type.trim().toLowerCase() !== 'multipart/form-data') {
    throw new S3Error('PreconditionFailed', {
      Condition: 'Bucket POST must be of the enclosure-type multipart/form-data',
    });
  }
  const match = /;[ \t]*boundary=(?:"([^"\r\n]*)"|([^\s;"]*))/i.exec(contentType ?? '');
  const boundary = match?.[1] ?? match?.[2] ?? '';
  if (boundary === '' || boundary.length > BOUNDARY_LENGTH_MAX) throw malformedForm();
  return boundary;
}

export class PostFormReader {
  readonly #source: PulledSource;
  readonly #delimiter: Buffer;
  /** Unparsed input. It starts as CRLF, because the first delimiter has no line break before it. */
  #buffer: Buffer = CRLF;
  #formBytes = 0;
  #partsCount = 0;
  #state: 'start' | 'content' | 'between' | 'end' = 'start';
  #isFile = false;

  constructor(source: PulledSource, boundary: string) {
    this.#source = source;
    this.#delimiter = Buffer.from(`\r\n--${boundary}`, 'latin1');
  }

  /**
   * Goes to the next part, and skips content that was not read. Returns null after the last part,
   * when the rest of the body was read too.
   *
   * @throws S3Error MalformedPOSTRequest, MaxPostPreDataLengthExceededError.
   */
  async nextPart(): Promise<FormPart | null> {
    if (this.#state === 'start') await this.#firstDelimiter();
    while (this.#state === 'content') await this.nextPiece();
    if (this.#state === 'end' || (await this.#isLast())) {
      await this.#passEpilogue();
      return null;
    }
    this.#partsCount += 1;
    if (this.#partsCount > PARTS_MAX) throw malformedForm();
    const headers = await this.#partHeaders();
    const part = parseDisposition(headers);
    this.#state = 'content';
    this.#isFile = part.name.toLowerCase() === 'file';
    return part;
  }

  /**
   * Returns the next bytes of the part's content, or null at its end. Valid until the next call.
   */
  async nextPiece(): Promise<Buffer | null> {
    while (this.#state === 'content') {
      const at = this.#buffer.indexOf(this.#delimiter);
      const isWhole = at >= 0;
      // The last bytes may be the beginning of a delimiter, so they wait for more input.
      const length = isWhole ? at : this.#buffer.length - this.#delimiter.length + 1;
      const piece = this.#buffer.subarray(0, Math.max(length, 0));
      this.#buffer = this.#buffer.subarray(piece.length);
      if (isWhole) {
        this.#buffer = this.#buffer.subarray(this.#delimiter.length);
        this.#count(this.#delimiter.length);
        this.#state = 'between';
      }
      if (!this.#isFile) this.#count(piece.length);
      if (piece.length > 0) return piece;
      if (!isWhole) await this.#fill();
    }
    return null;
  }

  async readText(): Promise<string> {
    const pieces: Buffer[] = [];
    for (;;) {
      const piece = await this.nextPiece();
      if (piece === null) return decodeText(Buffer.concat(pieces));
      pieces.push(piece);
    }
  }

  async #firstDelimiter(): Promise<void> {
    while (this.#buffer.length < this.#delimiter.length) await this.#fill();
    const beginning = this.#buffer.subarray(0, this.#delimiter.length);
    if (!beginning.equals(this.#delimiter)) throw malformedForm();
    this.#buffer = this.#buffer.subarray(this.#delimiter.length);
    this.#count(this.#delimiter.length);
    this.#state = 'between';
  }

  async #isLast(): Promise<boolean> {
    while (this.#buffer.length < DASHES.length) await this.#fill();
    if (!this.#buffer.subarray(0, DASHES.length).equals(DASHES)) return false;
    this.#state = 'end';
    return true;
  }

  async #partHeaders(): Promise<string> {
    for (;;) {
      const end = this.#buffer.indexOf(END_OF_HEADERS);
      if (end >= 0 && end <= PART_HEADER_BYTES_MAX) {
        const text = this.#buffer.subarray(0, end);
        this.#buffer = this.#buffer.subarray(end + END_OF_HEADERS.length);
        this.#count(end + END_OF_HEADERS.length);
        // Only whitespace may follow the boundary on its line.
        const line = text.indexOf(CRLF);
        if (line < 0 || text.subarray(0, line).toString('latin1').trim() !== '') {
          throw malformedForm();
        }
        return decodeText(text.subarray(line + CRLF.length));
      }
      if (this.#buffer.length > PART_HEADER_BYTES_MAX) throw malformedForm();
      await this.#fill();
    }
  }

  async #passEpilogue(): Promise<void> {
    this.#count(this.#buffer.length);
    this.#buffer = Buffer.alloc(0);
    for (;;) {
      const chunk = await this.#source.next();
      if (chunk === null) return;
      this.#count(chunk.length);
    }
  }

  async #fill(): Promise<void> {
    const chunk = await this.#source.next();
    if (chunk === null) throw malformedForm();
    // Copy the chunk, because the source reuses its memory.
    this.#buffer = Buffer.concat([this.#buffer, chunk]);
  }

  #count(bytes: number): void {
    this.#formBytes += bytes;
    checkFormSize(this.#formBytes);
  }
}

/** Throws MaxPostPreDataLengthExceededError if a form's non-file content is too large (F1). */
export function checkFormSize(sizeBytes: number): void {
  if (sizeBytes <= FORM_BYTES_MAX) return;
  throw new S3Error('MaxPostPreDataLengthExceededError', { MaxPostPreDataLength: FORM_BYTES_MAX });
}

function decodeText(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw malformedForm();
  return bytes.toString();
}

/** Matches a Content-Disposition parameter. Sticky, so it never matches inside a quoted value. */
const PARAMETER = /[ \t]*;[ \t]*([a-z*]+)=(?:"((?:\\"|[^"])*)"|([^\s;"]*))/iy;

/** Parses `form-data; name="…"; filename="…"`. Browsers escape quotes as `%22`, others as `\"`. */
function parseDisposition(headers: string): FormPart {
  const lines = headers.split('\r\n').filter((line) => /^content-disposition[ \t]*:/i.test(line));
  const [line, another] = lines;
  if (line === undefined || another !== undefined) throw malformedForm();
  const type = /^[^:]*:[ \t]*form-data/i.exec(line);
  if (type === null) throw malformedForm();
  const parameters = parseParameters(line, type[0].length);
  const name = parameters.get('name') ?? '';
  if (name === '') throw malformedForm();
  return { name, filename: parameters.get('filename') ?? null };
}

function parseParameters(line: string, from: number): ReadonlyMap<string, string> {
  const parameters = new Map<string, string>();
  let at = from;
  while (line.slice(at).trim() !== '') {
    PARAMETER.lastIndex = at;
    const match = PARAMETER.exec(line);
    const name = match?.[1]?.toLowerCase() ?? '';
    if (match === null || parameters.has(name)) throw malformedForm();
    const value = match[2] ?? match[3] ?? '';
    parameters.set(name, value.replaceAll('\\"', '"').replaceAll('%22', '"'));
    at = PARAMETER.lastIndex;
  }
  return parameters;
}

export function malformedForm(): S3Error {
  return new S3Error('MalformedPOSTRequest');
}
