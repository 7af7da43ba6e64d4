import { open } from 'node:fs/promises';

import { invalidArgument } from '@azimuth/common';
import { KEY_BYTES_MAX } from '@azimuth/messages';

/** No key with its bucket is this long. */
const LINE_LENGTH_MAX = 2 * KEY_BYTES_MAX;

/**
 * Reads a file with a BUCKET/KEY on each line. A key may contain a line end, so the lines may end
 * with NUL instead, as those of `find -print0` do.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export async function* readKeyList(path: string): AsyncGenerator<[bucket: string, key: string]> {
  const file = await open(path).catch(() => null);
  if (file === null || (await file.stat()).isDirectory())
    throw invalidArgument(`cannot read ${path}`);
  let number = 0;
  for await (const line of linesOf(file.createReadStream({ encoding: 'utf8' }))) {
    number += 1;
    if (line === '') continue;
    const [, bucket, key] = /^([^/]+)\/(.+)$/s.exec(line) ?? [];
    if (bucket === undefined || key === undefined || Buffer.byteLength(key) > KEY_BYTES_MAX)
      throw invalidArgument(`line ${number} of ${path} is no BUCKET/KEY: ${line.slice(0, 100)}`);
    yield [bucket, key];
  }
}

async function* linesOf(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let lineEnd: RegExp | undefined;
  let rest = '';
  for await (const chunk of chunks) {
    lineEnd ??= chunk.includes('\0') ? /\0/ : /\r?\n/;
    const lines = (rest + chunk).split(lineEnd);
    rest = lines.pop() ?? '';
    yield* lines;
    if (rest.length > LINE_LENGTH_MAX)
      throw invalidArgument(`a line is too long: ${rest.slice(0, 100)}`);
  }
  yield rest;
}
