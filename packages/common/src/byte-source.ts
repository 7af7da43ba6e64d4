/**
 * Receives bytes from a source, with back-pressure: the sink returns a promise when the source must
 * wait. A sink must not keep a reference to a chunk after it has returned or its promise has
 * resolved, except as follows.
 *
 * `hasMore` is a hint that a sink may ignore. If true, the next chunk is ready, and this chunk
 * stays valid until the sink has consumed both, so a socket can send them in one call. An explicit
 * `false` asks a sink that batches to flush.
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
