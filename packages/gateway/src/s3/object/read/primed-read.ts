import { offAbort, onAbort } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';

/** Reads into a sink: `DataPath.read` with a fixed body and range. */
export type Read = (sink: ByteSink) => Promise<void>;

/**
 * Starts a read, and returns when its first bytes have arrived. So we know that the body is
 * readable before we send the status line. If it is not, the object can still be looked up again,
 * or the request refused with a proper error.
 *
 * Back-pressure holds the source: only one chunk waits. When the client has left, the response may
 * never be written. Then the signal ends the read.
 */
export async function primeRead(read: Read, signal: AbortSignal): Promise<Read> {
  signal.throwIfAborted();
  let sink: ByteSink | null = null;
  let begin: (sink: ByteSink) => void = () => undefined;
  let abandon: () => void = () => undefined;
  const sinkIsKnown = new Promise<ByteSink>((resolve, reject) => {
    begin = resolve;
    abandon = () => reject(signal.reason as Error);
  });
  // Nobody awaits this promise when the read is abandoned before its first chunk.
  sinkIsKnown.catch(() => undefined);
  onAbort(signal, abandon);

  let finished: Promise<void> = Promise.resolve();
  const firstChunk = new Promise<void>((resolve) => {
    finished = read((chunk, hasMore) => {
      if (sink !== null) return sink(chunk, hasMore);
      resolve();
      return sinkIsKnown.then((known) => known(chunk, hasMore));
    });
  });
  try {
    await Promise.race([firstChunk, finished]);
  } catch (error) {
    offAbort(signal, abandon);
    throw error;
  }
  // Avoid an unhandled rejection: the response writer awaits `finished` only later.
  finished.catch(() => undefined);

  return async (target) => {
    sink = target;
    begin(target);
    try {
      await finished;
    } finally {
      offAbort(signal, abandon);
    }
  };
}
