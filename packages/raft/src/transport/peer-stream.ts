import { backoffMs } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import { raftService, RpcClient } from '@azimuth/rpc';
import type { ClientCall, PeerAddress } from '@azimuth/rpc';

import type { GroupMessage } from './transport';
import { encodeMessage } from './wire-message';
import type { OutgoingMessage } from './wire-message';

const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
const QUEUE_LENGTH_MAX = 16 * 1024;
/** Most bytes in one MessageBatch. This is well below the limit of the channel. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** The estimated size of a message without its entries. */
const MESSAGE_OVERHEAD_BYTES = 128;
const RECONNECT_BACKOFF = { baseMs: 50, maxMs: 500 };
/** Keepalive interval. It only reaps dead TCP streams; Raft heartbeats detect failed peers. */
const PING_INTERVAL_MS = 3_000;

interface OutgoingBatch {
  messages: OutgoingMessage[];
  wakes: boolean;
}

interface Queued {
  readonly sizeBytes: number;
  readonly isHeartbeat: boolean;
  readonly wire: OutgoingMessage;
}

export interface PeerStreamOptions {
  readonly address: PeerAddress;
  /** Returns the bytes that open each stream. */
  readonly handshake: () => Buffer;
  /** Called each time the stream breaks or cannot be opened. */
  readonly onEnded: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * The message stream to one peer, for all Raft groups. It never blocks: a full queue drops the
 * oldest heartbeats first, then the oldest messages, and Raft resends them. Keepalive pings end the
 * stream if the peer is unresponsive (pitfall 29 in docs/raft-pitfalls.md).
 */
export class PeerStream {
  readonly #options: PeerStreamOptions;
  readonly address: PeerAddress;
  readonly stub: RpcClient<typeof raftService>;
  #stream: ClientCall<OutgoingBatch> | null = null;
  #queue: Queued[] = [];
  #queueBytes = 0;
  #wakes = false;
  #isWriting = false;
  #isClosed = false;
  #failures = 0;
  #cancelReconnect: (() => void) | null = null;

  constructor(options: PeerStreamOptions) {
    this.#options = options;
    this.address = options.address;
    this.stub = new RpcClient(raftService, options.address, { pingIntervalMs: PING_INTERVAL_MS });
  }

  send(messages: readonly GroupMessage[]): void {
    if (this.#isClosed) return;
    for (const groupMessage of messages) {
      const { message } = groupMessage;
      let sizeBytes = MESSAGE_OVERHEAD_BYTES;
      if (message.type === 'AppendEntries') {
        for (const entry of message.entries) sizeBytes += entry.data.length + 16;
      }
      const isHeartbeat = message.type === 'Heartbeat' || message.type === 'HeartbeatResponse';
      this.#queue.push({ sizeBytes, isHeartbeat, wire: encodeMessage(groupMessage) });
      this.#queueBytes += sizeBytes;
    }
    this.#bound();
    this.#flush();
  }

  wake(): void {
    this.#wakes = true;
    this.#flush();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelReconnect?.();
    this.#queue = [];
    this.#stream?.cancel();
    this.stub.close();
  }

  /** Sends queued messages as one batch. Only one is in flight, so batches grow with the load. */
  #flush(): void {
    if (this.#isWriting || this.#isClosed || this.#cancelReconnect !== null) return;
    if (this.#queue.length === 0 && !this.#wakes) return;
    const opening = this.#stream === null ? { greeting: this.#options.handshake() } : {};
    const stream = (this.#stream ??= this.#open());
    let count = 0;
    let sizeBytes = 0;
    for (const queued of this.#queue) {
      if (count > 0 && sizeBytes + queued.sizeBytes > BATCH_BYTES_MAX) break;
      sizeBytes += queued.sizeBytes;
      count += 1;
    }
    const batch = this.#queue.splice(0, count);
    this.#queueBytes -= sizeBytes;
    this.#isWriting = true;
    const messages = batch.map(({ wire }) => wire);
    const wakes = this.#wakes;
    this.#wakes = false;
    stream.write({ messages, wakes, ...opening }, () => {
      if (this.#stream !== stream) return;
      this.#failures = 0;
      this.#isWriting = false;
      this.#flush();
    });
  }

  #open(): ClientCall<OutgoingBatch> {
    const stream = this.stub.stream('Messages', { onEnd: (error) => this.#ended(stream, error) });
    return stream;
  }

  #ended(stream: unknown, error: Error | null): void {
    if (this.#stream !== stream || this.#isClosed) return;
    this.#stream = null;
    this.#isWriting = false;
    const { clock, random, logger, address } = this.#options;
    const delayMs = backoffMs(this.#failures, RECONNECT_BACKOFF, random);
    this.#failures += 1;
    logger.debug({ host: address.host, port: address.port, error }, 'raft stream ended');
    this.#options.onEnded();
    this.#cancelReconnect = clock.schedule(delayMs, () => {
      this.#cancelReconnect = null;
      this.#flush();
    });
  }

  #bound(): void {
    if (this.#queue.length <= QUEUE_LENGTH_MAX && this.#queueBytes <= QUEUE_BYTES_MAX) return;
    this.#drop((queued) => queued.isHeartbeat);
    this.#drop(() => true);
  }

  #drop(mayDrop: (queued: Queued) => boolean): void {
    const kept: Queued[] = [];
    for (const [position, queued] of this.#queue.entries()) {
      const length = kept.length + this.#queue.length - position;
      const isFull = length > QUEUE_LENGTH_MAX || this.#queueBytes > QUEUE_BYTES_MAX;
      if (isFull && mayDrop(queued)) this.#queueBytes -= queued.sizeBytes;
      else kept.push(queued);
    }
    this.#queue = kept;
  }
}
