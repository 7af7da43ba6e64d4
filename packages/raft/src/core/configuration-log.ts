import { assert } from '@azimuth/common';

import { decodeConfiguration, isConfigurationEntry } from './configuration-entry';
import type { Entry, LogIndex } from './message';
import type { Configuration } from './quorum';

interface Known {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * The membership configurations in a Raft log. The last one is in force, committed or not, and
 * truncating it restores the one before (Raft thesis, 4.1; docs/raft-pitfalls.md, 15). So this
 * class must see every change of the log, and nothing else may set a node's configuration.
 */
export class ConfigurationLog {
  /** The log's configurations, ascending by index. The first is in force at the log's start. */
  #known: Known[];

  constructor(index: LogIndex, configuration: Configuration) {
    this.#known = [{ index, configuration }];
  }

  get current(): Configuration {
    return this.#last().configuration;
  }

  /** Log index of the current configuration's entry, or the log's start if it has none. */
  get currentIndex(): LogIndex {
    return this.#last().index;
  }

  at(index: LogIndex): Configuration {
    const found = this.#known.findLast((known) => known.index <= index);
    assert(found !== undefined, 'the configuration is compacted away');
    return found.configuration;
  }

  append({ index, data }: Entry): void {
    if (!isConfigurationEntry(data)) return;
    assert(index > this.currentIndex, 'configurations out of order');
    this.#known.push({ index, configuration: decodeConfiguration(data) });
  }

  truncateFrom(index: LogIndex): void {
    this.#known = this.#known.filter((known, at) => at === 0 || known.index < index);
  }

  /** Drops the configurations that were superseded at or before the compaction point `index`. */
  compactTo(index: LogIndex): void {
    const base = this.#known.findLastIndex((known) => known.index <= index);
    if (base > 0) this.#known = this.#known.slice(base);
  }

  /** Resets to the configuration of a snapshot that has replaced the log. */
  restore(index: LogIndex, configuration: Configuration): void {
    this.#known = [{ index, configuration }];
  }

  #last(): Known {
    const last = this.#known.at(-1);
    assert(last !== undefined);
    return last;
  }
}
