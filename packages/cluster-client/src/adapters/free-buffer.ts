import { MessageChannel } from 'node:worker_threads';

/** Smallest buffer that is worth freeing explicitly. Exceeds Node's shared buffer pool. */
const FREED_BYTES_MIN = 16 * 1024;

const { port1: closedPort } = new MessageChannel();
closedPort.close();

/**
 * Frees the memory of a buffer that nobody else uses. A cipher returns a new buffer for each call.
 * When the garbage collector frees them, each begins on cold pages, which doubles the cost.
 */
export function freeBuffer({ buffer, length }: Buffer): void {
  // Node 20 lacks ArrayBuffer.transfer. A message to a closed port detaches the memory too.
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength)
    closedPort.postMessage(null, [buffer as ArrayBuffer]);
}
