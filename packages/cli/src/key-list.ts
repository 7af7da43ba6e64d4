import { StringDecoder } from 'node:string_decoder';

import { invalidArgument } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { KEY_BYTES_MAX } from '@azimuth/s3-protocol';

/** Maximum line length in a key list. It exceeds that of any valid BUCKET/KEY. */
const LINE_LENGTH_MAX = 2 * KEY_BYTES_MAX;

/**
 * Reads a file with a BUCKET/KEY on each line. A key may contain a line end, so the lines may end
 * with NUL instead, as those of `find -print0` do.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export async function* readKeyList(
  files: FileSystem,
  path: string,
): AsyncGenerator<[bucket: string, key: string]> {
  let number = 0;
  for await (const line of linesOf(textOf(files, path))) {
    number += 1;
    if (line === '') continue;
    const [, bucket, key] = /^([^/]+)\/(.+)$/s.exec(line) ?? [];
    if (bucket === undefined || key === undefined || Buffer.byteLength(key) > KEY_BYTES_MAX)
      throw invalidArgument(`line ${number} of ${path} is no BUCKET/KEY: ${line.slice(0, 100)}`);
    yield [bucket, key];
  }
}

async function* textOf(files: FileSystem, path: string): AsyncGenerator<string> {
  const decoder = new StringDecoder();
  try {
    for await (const chunk of files.readStream(path)) yield decoder.write(chunk);
  } catch {
    throw invalidArgument(`cannot read ${path}`);
  }
  yield decoder.end();
}

async function* linesOf(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let lineEnd: RegExp | undefined;
  let rest = '';
  const split = (): string[] => rest.split((lineEnd ??= rest.includes('\0') ? /\0/ : /\r?\n/));
  for await (const chunk of chunks) {
    rest += chunk;
    // Buffer at least one full line before detecting the separator; a pipe may deliver less.
    if (rest.length <= LINE_LENGTH_MAX) continue;
    const lines = split();
    rest = lines.pop() ?? '';
    yield* lines;
    if (rest.length > LINE_LENGTH_MAX)
      throw invalidArgument(`a line is too long: ${rest.slice(0, 100)}`);
  }
  yield* split();
}
