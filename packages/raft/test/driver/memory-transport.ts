import { StoreError } from '@azimuth/common';

import type { NodeId } from '../../src/core/message';

import type { RaftTransport, TransportReceiver } from '../../src/transport/transport';

/** Connects drivers in one process. Each message takes one turn of the event loop. */
export class MemoryTransportHub {
  readonly #receivers = new Map<NodeId, TransportReceiver>();
  readonly #isolated = new Set<NodeId>();

  /** Disconnects `node` from all others, or connects it again. */
  setIsolated(node: NodeId, isIsolated: boolean): void {
    if (isIsolated) this.#isolated.add(node);
    else this.#isolated.delete(node);
  }

  transport(node: NodeId): RaftTransport {
    const receiverOf = (to: NodeId): TransportReceiver | undefined =>
      this.#isolated.has(node) || this.#isolated.has(to) ? undefined : this.#receivers.get(to);
    return {
      start: (receiver) => {
        this.#receivers.set(node, receiver);
      },
      send: (to, messages) => {
        setImmediate(() => receiverOf(to)?.receive(messages));
      },
      wake: (to) => {
        setImmediate(() => receiverOf(to)?.woken());
      },
      sendSnapshot: (to, request) => {
        const receiver = receiverOf(to);
        if (receiver === undefined) return Promise.reject(new StoreError('UNAVAILABLE', { to }));
        return receiver.receiveSnapshot(request);
      },
      close: () => {
        this.#receivers.delete(node);
        return Promise.resolve();
      },
    };
  }
}
