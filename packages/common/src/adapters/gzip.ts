/** Gzip compression (RFC 1952) in the thread pool. */
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';

/** Compresses `plain` into one gzip member. */
export const gzip: (plain: Buffer | string) => Promise<Buffer> = promisify(zlib.gzip);

/** Decompresses gzip. Rejects for corrupt input, or a result above `maxOutputLength` bytes. */
export const gunzip: (packed: Buffer, limits: { maxOutputLength: number }) => Promise<Buffer> =
  promisify(zlib.gunzip);

/** Compresses a text that arrives in pieces into one gzip member. */
export interface GzipWriter {
  write(text: string): Promise<void>;
  /** Returns the number of uncompressed bytes written so far. */
  plainBytes(): number;
  finish(): Promise<Buffer>;
}

/** Opens a gzip writer with the fastest compression level. */
export function openGzipWriter(): GzipWriter {
  const stream = zlib.createGzip({ level: 1, chunkSize: 256 * 1024 });
  const content = buffer(stream);
  return {
    write: (text) => new Promise((resolve) => stream.write(text, () => resolve())),
    plainBytes: () => stream.bytesWritten,
    finish() {
      stream.end();
      return content;
    },
  };
}
