/** Messages on one subject, between the workers of one role in one server. */
export interface Topic<Message, Response> {
  /** Broadcasts to all other workers. A worker that is down misses the message. */
  tell(message: Message): void;
  /** Queries all workers, this one included. Returns a reply per worker, null for each down one. */
  askAll(message: Message): Promise<readonly (Response | null)[]>;
}

/** The workers that share the work and the limits of one node. */
export interface Siblings {
  readonly index: number;
  /** Subscribes to messages between worker processes. Messages and replies must be plain data. */
  topic<Message, Response>(
    name: string,
    onMessage: (message: Message) => Response,
  ): Topic<Message, Response>;
}

/** For a node that runs in one process. */
export const NO_SIBLINGS: Siblings = {
  index: 0,
  topic: (_name, onMessage) => ({
    tell: () => undefined,
    askAll: (message) => Promise.resolve([onMessage(message)]),
  }),
};
