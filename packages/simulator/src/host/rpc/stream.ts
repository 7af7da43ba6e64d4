import { assert } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { MESSAGE_BYTES_MAX, RECEIVE_WINDOW_BYTES, STATUS } from '@azimuth/rpc';
import type { CallStatus } from '@azimuth/rpc';

import type { StartFrame, StreamFrame } from './frame';

interface StreamOwner {
  send(frame: StreamFrame): void;
  onMessage(message: Buffer): void;
  onHalfClose?(): void;
  /** Reports the call's final status. Called exactly once, after all other callbacks. */
  onEnd(status: CallStatus): void;
}

/** Either end of one call, with its deadline, size limit and flow control. */
export class Stream {
  readonly #id: number;
  readonly #clock: Clock;
  readonly #owner: StreamOwner;
  readonly #cancelDeadline: (() => void) | undefined;
  /** Messages received while paused; null stands for the half-close. Flow control bounds them. */
  readonly #unread: (Buffer | null)[] = [];
  #isOpen = true;
  #isPaused = false;
  /** Bytes sent for which no window update has arrived. */
  #sentBytes = 0;
  /** Bytes read for which no window update was sent. */
  #readBytes = 0;
  /** The callback of the write that is waiting for space in the flow control window. */
  #onWritten: (() => void) | undefined;

  constructor({ id, timeoutMs }: StartFrame, clock: Clock, owner: StreamOwner) {
    this.#id = id;
    this.#clock = clock;
    this.#owner = owner;
    if (timeoutMs === undefined) return;
    this.#cancelDeadline = clock.schedule(timeoutMs, () => {
      this.end({ code: STATUS.DEADLINE_EXCEEDED, details: 'deadline exceeded' });
    });
  }

  write(message: Buffer, onWritten?: () => void): void {
    if (message.length > MESSAGE_BYTES_MAX) {
      this.end({ code: STATUS.RESOURCE_EXHAUSTED, details: 'the message is too large' });
    }
    if (!this.#isOpen) return;
    assert(this.#onWritten === undefined, 'a write must wait for the previous one');
    this.#owner.send({ kind: 'message', id: this.#id, message });
    this.#sentBytes += message.length;
    this.#onWritten = onWritten;
    this.#completeWrite();
  }

  halfClose(): void {
    if (this.#isOpen) this.#owner.send({ kind: 'halfClose', id: this.#id });
  }

  cancel(): void {
    this.end({ code: STATUS.CANCELLED, details: 'cancelled' });
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#clock.defer(() => this.#read());
  }

  end(status: CallStatus): void {
    if (this.#isOpen) this.#owner.send({ kind: 'end', id: this.#id, status });
    this.#finish(status);
  }

  /** Fails the call locally with UNAVAILABLE, without notifying the peer. */
  disconnect(details: string): void {
    this.#finish({ code: STATUS.UNAVAILABLE, details });
  }

  receive(frame: StreamFrame): void {
    if (frame.kind === 'end') {
      this.#finish(frame.status);
    } else if (frame.kind === 'windowUpdate') {
      this.#sentBytes -= frame.sizeBytes;
      this.#completeWrite();
    } else {
      this.#unread.push(frame.kind === 'message' ? frame.message : null);
      this.#read();
    }
  }

  #completeWrite(): void {
    if (this.#onWritten === undefined || this.#sentBytes > RECEIVE_WINDOW_BYTES) return;
    // Use a microtask: a scheduler event per write would double the cost of a message.
    void Promise.resolve().then(this.#onWritten);
    this.#onWritten = undefined;
  }

  #read(): void {
    while (this.#isOpen && !this.#isPaused) {
      const message = this.#unread.shift();
      if (message === undefined) return;
      this.#readBytes += message?.length ?? 0;
      if (this.#readBytes >= RECEIVE_WINDOW_BYTES / 2) {
        this.#owner.send({ kind: 'windowUpdate', id: this.#id, sizeBytes: this.#readBytes });
        this.#readBytes = 0;
      }
      if (message === null) this.#owner.onHalfClose?.();
      else this.#owner.onMessage(message);
    }
  }

  #finish(status: CallStatus): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#cancelDeadline?.();
    // Defer, so that virtual time advances for a caller that retries at once.
    this.#clock.defer(() => this.#owner.onEnd(status));
  }
}
