import { StringDecoder } from 'node:string_decoder';

import { invalidArgument } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { KEY_BYTES_MAX } from '@azimuth/messages';

/** No key with its bucket is this long. */
const LINE_LENGTH_MAX = 2 * KEY_BYTES_MAX;
const CHUNK_BYTES = 64 * 1024;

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
  const refuse = (): never => {
    throw invalidArgument(`cannot read ${path}`);
  };
  const isPipe = (await files.stat(path).catch(refuse)).kind !== 'file';
  const file = await files.open(path, 'read').catch(refuse);
  const [chunk, decoder] = [Buffer.alloc(CHUNK_BYTES), new StringDecoder()];
  try {
    for (let offset = 0, count = CHUNK_BYTES; count === CHUNK_BYTES; offset += count) {
      count = await file.read(chunk, isPipe ? null : offset).catch(refuse);
      yield decoder.write(chunk.subarray(0, count));
    }
    yield decoder.end();
  } finally {
    await file.close();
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
