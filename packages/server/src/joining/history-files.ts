import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { HistoryFile, NO_HISTORY } from '@azimuth/clients';
import { untilBeatMs } from '@azimuth/common';
import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

import type { ServerContext } from '../server-context';

/**
 * Records in the data directory and on each disk what this server has seen of the cluster's
 * history. Any one of them then exposes older metadata, whose curator would take the newer shards
 * for garbage. The data directory also records how far each disk has come, to expose an older disk.
 */
export class HistoryFiles {
  readonly #context: ServerContext;
  readonly #ofData: HistoryFile;
  /** By absolute path. */
  readonly #ofDisks: ReadonlyMap<string, HistoryFile>;

  /** Gives the process the newest history of these directories. */
  constructor(context: ServerContext, disks: readonly string[]) {
    const { config, state, nodes } = context;
    const options = { ...context, clusterId: state.cluster.clusterId };
    this.#context = context;
    this.#ofData = new HistoryFile(config.data, options);
    this.#ofDisks = new Map(disks.map((path) => [resolve(path), new HistoryFile(path, options)]));
    for (const file of [this.#ofData, ...this.#ofDisks.values()]) {
      nodes.local.seen.advance(file.read());
    }
  }

  /** Reports the disks that went back in time. Call it when the state has the present disks. */
  noticeOldDisks(): void {
    const { state, logger } = this.#context;
    const { disks, hasReplica } = state.current;
    const ofData = this.#ofData.read();
    const recorded = new Map(ofData.disks);
    const old = disks.filter(({ path, diskId }) => {
      const ofDisk = this.#ofDisks.get(path)?.read() ?? NO_HISTORY;
      // The index may go back in a recovery.
      const isRecovered = recoveryEpochOf(ofDisk) > recoveryEpochOf(ofData);
      return !isRecovered && ofDisk.index < (recorded.get(diskId) ?? 0);
    });
    if (old.length === 0) return;
    const hint = 'see "Old disks under newer metadata" in docs/operations/server.md';
    logger.error({ disks: old, hint }, 'disks are old copies; they lack the newer shards');
    // Verification finds a missing shard only when another disk has a shard of that blob.
    const isAlone = hasReplica && state.cluster.metadataPeers.length === 1;
    if (isAlone && old.length === disks.length) state.change({ hasOldDisks: true });
  }

  async keep(signal: AbortSignal): Promise<void> {
    const { nodes, clock } = this.#context;
    const disks = this.#ofFormattedDisks();
    const update = (): void => {
      const { current, markIndex } = nodes.local.seen;
      // One disk with each mark exposes an old data directory. More would only cost more writes.
      for (const [n, file] of disks.entries()) file.update(current, n === 0 ? markIndex : 0);
      this.#ofData.update(this.#withDisks(current), markIndex);
    };
    const stopListening = nodes.local.seen.listen(update);
    while (!signal.aborted) {
      update();
      await clock.sleep(untilBeatMs(clock), signal).catch(() => undefined);
    }
    stopListening();
    await this.replace(nodes.local.seen.current);
  }

  /** Also takes an older history, for a server that leaves a fork. */
  async replace(history: History): Promise<void> {
    this.#context.nodes.local.seen.current = history;
    await Promise.all(this.#ofFormattedDisks().map((file) => file.flush(history)));
    await this.#ofData.flush(this.#withDisks(history));
  }

  #withDisks(history: History): History {
    const disks = this.#context.state.current.disks.map(({ path, diskId }) => {
      return [diskId, this.#ofDisks.get(path)?.durableIndex ?? 0] as const;
    });
    return { ...history, disks };
  }

  /** A disk that is not formatted yet must stay empty. */
  #ofFormattedDisks(): HistoryFile[] {
    return [...this.#ofDisks]
      .filter(([path]) => existsSync(join(path, 'disk.json')))
      .map(([, file]) => file);
  }
}
