import { StoreError } from '@azimuth/common';
import type { SimNetwork, VirtualClock } from '@azimuth/testkit';

import type { Message } from '../../../packages/raft/src/core/message';
import type {
  GroupMessage,
  RaftTransport,
  SnapshotResponse,
  SnapshotRequest,
  TransportReceiver,
} from '../../../packages/raft/src/transport/transport';

/** Timeout for one step of a snapshot transfer. */
const SNAPSHOT_TIMEOUT_MS = 300;

export interface SimTransportOptions {
  readonly id: string;
  readonly clock: VirtualClock;
  readonly network: SimNetwork;
  readonly isAlive: () => boolean;
  readonly receiverOf: (id: string) => TransportReceiver | null;
  /** Called when a vote is sent. The node must not forget this vote. */
  readonly onVote: () => void;
  readonly onTrace: (event: string) => void;
  readonly tamper: ((message: Message) => Message | null) | undefined;
}

/** Sends the messages of one life of a process over the simulated network. */
export class SimTransport implements RaftTransport {
  readonly #options: SimTransportOptions;

  constructor(options: SimTransportOptions) {
    this.#options = options;
  }

  start(): void {
    // The node passes received messages to the driver.
  }

  send(to: string, messages: readonly GroupMessage[]): void {
    const { id, network, isAlive, receiverOf, onTrace, onVote } = this.#options;
    const sent = this.#tampered(messages);
    if (!isAlive() || sent.length === 0) return;
    if (sent.some(({ message }) => isVote(message))) onVote();
    network.send(id, to, () => {
      onTrace(`${id}>${to} ${sent.map(({ message }) => describe(message)).join()}`);
      receiverOf(to)?.receive(sent);
    });
  }

  wake(to: string): void {
    const { id, network, isAlive, receiverOf } = this.#options;
    if (isAlive()) network.send(id, to, () => receiverOf(to)?.woken());
  }

  sendSnapshot(to: string, request: SnapshotRequest): Promise<SnapshotResponse> {
    const { id, network, clock, receiverOf, isAlive } = this.#options;
    return new Promise((onResponse, onError) => {
      // A dead process hears nothing.
      const resolve = (response: SnapshotResponse): void => {
        if (isAlive()) onResponse(response);
      };
      const reject = (error: Error): void => {
        if (isAlive()) onError(error);
      };
      clock.schedule(SNAPSHOT_TIMEOUT_MS, () => reject(new StoreError('TIMEOUT')));
      network.send(id, to, () => {
        const receiver = receiverOf(to);
        if (receiver === null) return;
        receiver.receiveSnapshot(request).then(
          (response) => network.send(to, id, () => resolve(response)),
          (error: unknown) => {
            const failure = error instanceof Error ? error : new StoreError('INTERNAL', {}, error);
            network.send(to, id, () => reject(failure));
          },
        );
      });
    });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #tampered(messages: readonly GroupMessage[]): readonly GroupMessage[] {
    const { tamper } = this.#options;
    if (tamper === undefined) return messages;
    const sent: GroupMessage[] = [];
    for (const { group, message } of messages) {
      const bent = tamper(message);
      if (bent !== null) sent.push({ group, message: bent });
    }
    return sent;
  }
}

function isVote(message: Message): boolean {
  return message.type === 'RequestVoteResponse' && message.voteGranted;
}

function describe(message: Message): string {
  const { type, term } = message;
  switch (message.type) {
    case 'AppendEntries': {
      const { prevLogIndex, entries, leaderCommit } = message;
      return `${type}(${term} ${prevLogIndex}+${entries.length} commit ${leaderCommit})`;
    }
    case 'AppendEntriesResponse': {
      const { success, matchIndex, prevLogIndex, conflictIndex } = message;
      const outcome = success ? `match ${matchIndex}` : `no ${prevLogIndex} at ${conflictIndex}`;
      return `${type}(${term} ${outcome})`;
    }
    default:
      return `${type}(${term})`;
  }
}
