import { join, resolve } from 'node:path';

import { HistoryFile } from '@azimuth/cluster-client';
import { untilBeatMs, withPatience } from '@azimuth/common';
import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

import type { ServerContext } from '../server-context';
import { STATE_FILE_NAME } from '../server-state';

/** The server goes on without a disk that takes longer. */
const DISK_WAIT_MS = 5_000;
const DISK_IDENTITY = 'disk.json';

/**
 * Records in the data directory and on each disk what this server has seen of the cluster's
 * history. Any one of them then exposes older metadata, whose curator would take the newer shards
 * for garbage. The data directory also records how far each disk has come, to expose an older disk.
 */
export class HistoryFiles {
  readonly #context: ServerContext;
  readonly #ofData: HistoryFile;
  /** By absolute path, the disks whose file has been read. No other is written. */
  readonly #ofDisks = new Map<string, HistoryFile>();
  /** The other disks, each with the attempt that is running. */
  readonly #unread: Map<string, Promise<void> | null>;
  /** By disk id, the index that the data directory had for the disk at the start. */
  readonly #recorded: ReadonlyMap<string, number>;

  /** Gives the process the history of the data directory. */
  constructor(context: ServerContext, disks: readonly string[]) {
    this.#context = context;
    this.#ofData = this.#fileIn(context.config.data, STATE_FILE_NAME);
    this.#unread = new Map(disks.map((path) => [resolve(path), null]));
    const ofData = this.#ofData.read();
    this.#recorded = new Map(ofData.disks);
    context.nodes.local.seen.advance(ofData);
  }

  /**
   * Gives the process the histories of the disks that it has not read yet. Never rejects.
   *
   * @param hung the disks that are not worth waiting for
   */
  async load(hung: readonly string[] = []): Promise<void> {
    for (const [path, running] of this.#unread)
      if (running === null) this.#unread.set(path, this.#read(path));
    const reads = [...this.#unread].filter(
      ([path]) => !hung.some((each) => resolve(each) === path),
    );
    await this.#waitFor(reads.map(async ([, read]) => read));
  }

  /** Reports the disks that went back in time. Call it when the state has the present disks. */
  noticeOldDisks(): void {
    const { state, logger } = this.#context;
    const { disks, hasReplica } = state.current;
    const ofData = this.#ofData.read();
    const recorded = new Map(ofData.disks);
    const old = disks.filter(({ path, diskId }) => {
      const ofDisk = this.#ofDisks.get(path)?.durable;
      if (ofDisk === undefined) return false;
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

  /** Records the history of the process as it advances, until `signal` aborts. */
  async keep(signal: AbortSignal): Promise<void> {
    const { nodes, clock } = this.#context;
    const update = (): void => {
      const { current, markIndex } = nodes.local.seen;
      // One disk with each mark exposes an old data directory. More would only cost more writes.
      for (const [n, file] of [...this.#ofDisks.values()].entries())
        file.update(current, n === 0 ? markIndex : 0);
      this.#ofData.update(this.#withDisks(current), markIndex);
    };
    const stopListening = nodes.local.seen.listen(update);
    while (!signal.aborted) {
      if (this.#unread.size > 0) void this.load([...this.#unread.keys()]);
      update();
      await clock.sleep(untilBeatMs(clock), signal).catch(() => undefined);
    }
    stopListening();
  }

  /** Also takes an older history, for a server that leaves a fork. */
  async replace(history: History): Promise<void> {
    this.#context.nodes.local.seen.current = history;
    await this.#waitFor([...this.#ofDisks.values()].map((file) => file.flush(history)));
    await this.#ofData.flush(this.#withDisks(history));
  }

  #withDisks(history: History): History {
    const disks = this.#context.state.current.disks.map(({ path, diskId }) => {
      return [
        diskId,
        this.#ofDisks.get(path)?.durable.index ?? this.#recorded.get(diskId) ?? 0,
      ] as const;
    });
    return { ...history, disks };
  }

  async #read(path: string): Promise<void> {
    const file = this.#fileIn(path, DISK_IDENTITY);
    try {
      // A disk that is not formatted yet must stay empty.
      await this.#context.files.stat(join(path, DISK_IDENTITY));
      await file.load();
    } catch {
      this.#unread.set(path, null);
      return;
    }
    this.#unread.delete(path);
    this.#ofDisks.set(path, file);
    this.#context.nodes.local.seen.advance(file.durable);
  }

  async #waitFor(work: readonly Promise<unknown>[]): Promise<void> {
    await withPatience(Promise.all(work), DISK_WAIT_MS, this.#context.clock).catch(() => undefined);
  }

  #fileIn(directory: string, requiredName: string): HistoryFile {
    const { clusterId } = this.#context.state.cluster;
    return new HistoryFile(directory, { ...this.#context, clusterId, requiredName });
  }
}
