/** Messages on one subject, between the workers of one role in one server. */
export interface Topic<Message, Answer> {
  /** Sends to all other workers. A worker that is away misses it. */
  tell(message: Message): void;
  /** Asks all workers, also this one. Answers are in their order; null for one that is away. */
  askAll(message: Message): Promise<readonly (Answer | null)[]>;
}

/** The workers that share the work and the limits of one node. */
export interface Siblings {
  /** The place of this worker among them. */
  readonly index: number;
  /** `hear` gets the messages of the topic. Messages and answers must be plain data. */
  topic<Message, Answer>(name: string, hear: (message: Message) => Answer): Topic<Message, Answer>;
}

/** For a node that runs in one process. */
export const NO_SIBLINGS: Siblings = {
  index: 0,
  topic: (_name, hear) => ({
    tell: () => undefined,
    askAll: (message) => Promise.resolve([hear(message)]),
  }),
};
