import { join, resolve } from 'node:path';

import { HistoryFile } from '@azimuth/cluster-client';
import { untilBeatMs, withPauseAwareTimeout } from '@azimuth/common';
import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

import type { ServerContext } from '../server-context';
import { STATE_FILE_NAME } from '../server-state';

/** How long to wait for a disk to read or write its record of the last seen Raft position. */
const DISK_WAIT_MS = 5_000;
const DISK_IDENTITY = 'disk.json';

/**
 * Persists the latest Raft log position that this server has seen, in the data directory and on
 * each disk. Metadata that is behind any of these copies was rolled back. If that went unnoticed,
 * garbage collection would delete all newer shards as unreferenced. The data directory also records
 * the position saved on each disk, to detect a rolled-back disk.
 */
export class HistoryFiles {
  readonly #context: ServerContext;
  readonly #ofData: HistoryFile;
  /** Each disk's file with the last seen Raft position, by path. Added only after it is read. */
  readonly #ofDisks = new Map<string, HistoryFile>();
  /** Disks whose `HistoryFile` is not loaded yet: from path to the read in flight, or null. */
  readonly #unread: Map<string, Promise<void> | null>;
  /** By disk id, the Raft index last saved there. A disk that holds a lower one was rolled back. */
  readonly #recorded: ReadonlyMap<string, number>;

  constructor(context: ServerContext, disks: readonly string[]) {
    this.#context = context;
    this.#ofData = this.#fileIn(context.config.data, STATE_FILE_NAME);
    this.#unread = new Map(disks.map((path) => [resolve(path), null]));
    const ofData = this.#ofData.read();
    this.#recorded = new Map(ofData.disks);
    context.nodes.local.seen.advance(ofData);
  }

  /**
   * Reads the Raft log position saved on each disk not read yet, and keeps the highest for
   * detecting metadata rollbacks. Does not wait for the `hung` disks. Never rejects.
   */
  async load(hung: readonly string[] = []): Promise<void> {
    for (const [path, running] of this.#unread)
      if (running === null) this.#unread.set(path, this.#read(path));
    const reads = [...this.#unread].filter(
      ([path]) => !hung.some((each) => resolve(each) === path),
    );
    await this.#waitFor(reads.map(async ([, read]) => read));
  }

  /** Reports disks restored to an older state. `state.current.disks` must be up to date. */
  detectRolledBackDisks(): void {
    const { state, logger } = this.#context;
    const { disks, hasReplica } = state.current;
    const ofData = this.#ofData.read();
    const recorded = new Map(ofData.disks);
    const old = disks.filter(({ path, diskId }) => {
      const ofDisk = this.#ofDisks.get(path)?.durable;
      if (ofDisk === undefined) return false;
      // A disk was rolled back if its Raft index is below the one that the data directory recorded
      // for it. But the two are not comparable if only the disk has seen a disaster recovery.
      const isRecovered = recoveryEpochOf(ofDisk) > recoveryEpochOf(ofData);
      return !isRecovered && ofDisk.index < (recorded.get(diskId) ?? 0);
    });
    if (old.length === 0) return;
    const hint = 'see "Rolled-back disks under newer metadata" in docs/operations/server.md';
    logger.error({ disks: old, hint }, 'disks were rolled back; they lack the newer shards');
    // If all disks of the only metadata server were rolled back, newer objects may have no shard
    // left. Shard verification starts from the disks' listings and would miss that loss, so set a
    // flag that makes `azimuth status` warn.
    const isAlone = hasReplica && state.cluster.metadataPeers.length === 1;
    if (isAlone && old.length === disks.length) state.change({ hasOldDisks: true });
  }

  /** Persists the process's last seen Raft position as it advances, until `signal` aborts. */
  async keep(signal: AbortSignal): Promise<void> {
    const { nodes, clock } = this.#context;
    const update = (): void => {
      const { current, markIndex } = nodes.local.seen;
      // Passing `markIndex` makes a file save the Raft position promptly after object writes. Do so
      // only on the first disk: one is enough to detect a later rollback of the data directory.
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

  /** Overwrites the Raft log position saved for rollback detection, even with an older one. */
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
      // `stat` throws for an unformatted disk, which we skip because it must stay empty.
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
    await withPauseAwareTimeout(Promise.all(work), DISK_WAIT_MS, this.#context.clock).catch(
      () => undefined,
    );
  }

  #fileIn(directory: string, requiredName: string): HistoryFile {
    const { clusterId } = this.#context.state.cluster;
    return new HistoryFile(directory, { ...this.#context, clusterId, requiredName });
  }
}
