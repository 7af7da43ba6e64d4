import { MessageChannel } from 'node:worker_threads';

/** Smallest buffer that is worth freeing explicitly. */
const FREED_BYTES_MIN = 16 * 1024;

const { port1: closedPort } = new MessageChannel();
closedPort.close();

/**
 * Frees a buffer that nobody else uses, without waiting for the garbage collector. The next
 * allocation then reuses its memory, which costs half as much as touching fresh pages.
 */
export function freeBuffer({ buffer, length }: Buffer): void {
  // Free the memory by transferring it to a closed port, as Node 20 lacks ArrayBuffer.transfer.
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength)
    closedPort.postMessage(null, [buffer as ArrayBuffer]);
}
