import { getOrAdd } from '@azimuth/common';
import type { Siblings, Topic } from '@azimuth/common';

/** Fakes sibling workers within one process, with instant message delivery. */
export function makeSiblings(count: number): Siblings[] {
  const topics = new Map<string, ((message: never) => unknown)[]>();
  return Array.from({ length: count }, (_, index) => ({
    index,
    topic<Message, Result>(
      name: string,
      hear: (message: Message) => Result,
    ): Topic<Message, Result> {
      const all = getOrAdd(topics, name, () => []) as (typeof hear)[];
      all[index] = hear;
      return {
        tell(message) {
          for (const [at, other] of all.entries()) if (at !== index) other(message);
        },
        askAll: (message) => Promise.resolve(all.map((each) => each(message))),
      };
    },
  }));
}
