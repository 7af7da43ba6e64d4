import { MessageChannel } from 'node:worker_threads';

/** Smallest buffer that is worth freeing explicitly. Exceeds Node's shared buffer pool. */
const FREED_BYTES_MIN = 16 * 1024;

const { port1: closedPort } = new MessageChannel();
closedPort.close();

/**
 * Frees a buffer that nobody else uses, such as a cipher's output, so that the next one reuses its
 * warm memory. Waiting for the garbage collector means cold pages, which double the cost.
 */
export function freeBuffer({ buffer, length }: Buffer): void {
  // Free the memory by transferring it to a closed port, as Node 20 lacks ArrayBuffer.transfer.
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength)
    closedPort.postMessage(null, [buffer as ArrayBuffer]);
}
