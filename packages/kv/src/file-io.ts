import type { OpenFile } from '@azimuth/common';

const CHUNK_BYTES = 1024 * 1024;

/** Yields the bytes of a file from `startBytes` up to `endBytes`, or up to its end. */
export async function* readChunks(
  file: OpenFile,
  startBytes: number,
  endBytes: number,
): AsyncGenerator<Buffer> {
  for (let at = startBytes; at < endBytes;) {
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, endBytes - at));
    const count = await file.read(chunk, at);
    if (count === 0) return;
    yield chunk.subarray(0, count);
    at += count;
  }
}

/** Writes `chunks` from the start of a file. */
export async function writeChunks(file: OpenFile, chunks: AsyncIterable<Buffer>): Promise<void> {
  let at = 0;
  for await (const chunk of chunks) {
    await file.write([chunk], at);
    at += chunk.length;
  }
}

/** Awaits a file's opening, runs `work` on it, and then closes it. */
export async function withFile<Result>(
  opening: Promise<OpenFile>,
  work: (file: OpenFile) => Promise<Result>,
): Promise<Result> {
  const file = await opening;
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}
