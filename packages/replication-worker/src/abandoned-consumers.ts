import { EventConsumer, readEventLogs, WATCH_AGE_MAX_MS } from '@azimuth/clients';
import type { ClusterView, MetadataClient } from '@azimuth/clients';
import type { Logger } from '@azimuth/common';

import { consumerName, destinationOfConsumer } from './replication-stream';

interface Consumer {
  readonly bucketId: string;
  readonly destination: string;
}

/**
 * Removes the event consumers whose rules are gone, so that no events are kept for them. A rule can
 * be younger than our view of the buckets, so it removes only what it finds twice.
 */
export class AbandonedConsumers {
  readonly #metadata: MetadataClient;
  readonly #view: ClusterView;
  readonly #logger: Logger;
  #suspects: ReadonlyMap<string, Consumer> = new Map();

  constructor(options: {
    readonly metadata: MetadataClient;
    readonly view: ClusterView;
    readonly logger: Logger;
  }) {
    this.#metadata = options.metadata;
    this.#view = options.view;
    this.#logger = options.logger;
  }

  /** @param isWanted whether a stream has a rule, by its id. */
  async remove(
    indexGroups: readonly string[],
    isWanted: (id: string) => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const found = new Map<string, Consumer>();
    for (const group of indexGroups) {
      for (const { bucketId, consumers } of await readEventLogs(this.#metadata, group, signal)) {
        for (const { name } of consumers) {
          const destination = destinationOfConsumer(name);
          const id = `${bucketId}/${destination ?? ''}`;
          if (destination !== null && !isWanted(id)) found.set(id, { bucketId, destination });
        }
      }
    }
    if (this.#view.ageMs() > WATCH_AGE_MAX_MS) return;
    const confirmed = [...found].filter(([id]) => this.#suspects.has(id));
    this.#suspects = found;
    for (const [, { bucketId, destination }] of confirmed) {
      const name = consumerName(destination);
      await new EventConsumer(this.#metadata, { indexGroups, bucketId, name }).remove({ signal });
      this.#logger.info({ bucketId, destination }, 'removed the events of a deleted rule');
    }
  }
}
