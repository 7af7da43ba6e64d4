/**
 * Receives bytes from a source, with back-pressure: the sink returns a promise when the source must
 * wait. This is cheaper than async iteration, which needs a promise for each chunk. A sink must not
 * keep a reference to a chunk after it has returned or its promise has resolved.
 *
 * With `hasMore`, the source has the next chunk ready, and leaves this one unchanged until that is
 * taken too. So a socket can send both in one call. An explicit `false` asks a sink that batches to
 * flush. A sink may ignore both.
 */
export type ByteSink = (chunk: Uint8Array, hasMore?: boolean) => Promise<void> | undefined;

/** A request body, or a decoder around one. It can be read once. */
export interface ByteSource {
  /**
   * Pushes all bytes in order into `sink` and resolves at the end of the body. Rejects when the
   * body is cut short or malformed (an S3Error in the gateway), or with the error of the sink.
   */
  readInto(sink: ByteSink): Promise<void>;
}

/** The first `lengthMax` bytes. Makes no new view when there are no more than that. */
export function firstBytes(bytes: Uint8Array, lengthMax: number): Uint8Array {
  return bytes.length <= lengthMax ? bytes : bytes.subarray(0, lengthMax);
}
