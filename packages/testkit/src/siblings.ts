import { getOrAdd } from '@azimuth/common';
import type { Siblings, Topic } from '@azimuth/common';

/** Workers in one process, whose messages arrive at once. */
export function makeSiblings(count: number): Siblings[] {
  const topics = new Map<string, ((message: never) => unknown)[]>();
  return Array.from({ length: count }, (_, index) => ({
    index,
    topic<Message, Answer>(
      name: string,
      hear: (message: Message) => Answer,
    ): Topic<Message, Answer> {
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
