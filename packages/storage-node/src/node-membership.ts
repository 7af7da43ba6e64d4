import type { MetadataClient } from '@azimuth/cluster-client';
import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';
import type { NodeHeartbeat } from '@azimuth/records';
import type { NodeHost } from '@azimuth/runtime';

import type { DiskReport } from './disk-supervisor';
import type { StorageConfig } from './storage-config';

export interface NodeMembershipOptions {
  readonly metadata: Pick<MetadataClient, 'root' | 'heartbeat'>;
  readonly node: Omit<StorageNodeEntry, 'state' | 'incarnation'>;
  readonly incarnation: () => string;
  readonly disks: () => readonly DiskReport[];
  readonly settings: Pick<StorageConfig, 'diskPaths' | 'diskPools'>;
  readonly nodeHost: Pick<NodeHost, 'isBusy'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Registration retry interval. It is short, because an unregistered node serves nobody. */
const REGISTER_INTERVAL_MS = 250;
/** Heartbeat timeout: below the 3 s after which the root leader marks a node as down. */
const HEARTBEAT_TIMEOUT_MS = 2000;
const BUSY_POLL_MS = 20;
const REGISTER_TIMEOUT_MS = 5000;
/** Timeout for telling the metadata leader that this node is shutting down. */
const LEAVE_TIMEOUT_MS = 1000;

/**
 * Returns a getter for the node's incarnation, which changes whenever a disk opens or is gone. The
 * node then registers again, and the curator reconciles its disks, as after a restart.
 */
export function followIncarnation(
  first: string,
  disks: () => readonly DiskReport[],
  next: () => string,
): () => string {
  const openings = (): string =>
    disks()
      .map(({ openingId }) => openingId)
      .join();
  let [incarnation, known] = [first, openings()];
  return () => {
    if (openings() !== known) [incarnation, known] = [next(), openings()];
    return incarnation;
  };
}

/**
 * Reports to the root leader every second that this node is alive, with the state of its disks.
 * Registers the node first, and again whenever the leader does not know this incarnation.
 */
export class NodeMembership {
  readonly #options: NodeMembershipOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> | null = null;
  #isRegistered = false;
  #hasFailed = false;

  constructor(options: NodeMembershipOptions) {
    this.#options = options;
  }

  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort(new Error('node stops'));
    await this.#running;
  }

  /** Stops heartbeats, and tells the root leader to route requests elsewhere. Never rejects. */
  async leave(): Promise<void> {
    await this.stop();
    if (!this.#isRegistered || this.#hasFailed) return;
    const { metadata, logger } = this.#options;
    await metadata
      .heartbeat({ ...this.#report(), isStopping: true }, { timeoutMs: LEAVE_TIMEOUT_MS })
      .catch((error: unknown) => logger.info({ error }, 'the leader has not confirmed the stop'));
  }

  /** Sends one registration or heartbeat. Logs only changes between failure and success. */
  async beat(): Promise<void> {
    try {
      if (!this.#isRegistered) await this.#register();
      else await this.#heartbeat();
      if (this.#hasFailed) this.#options.logger.info({}, 'metadata service is reachable again');
      this.#hasFailed = false;
    } catch (error) {
      if (this.#stop.signal.aborted) return;
      if (!this.#hasFailed)
        this.#options.logger.warn({ error }, 'cannot reach the metadata service');
      this.#hasFailed = true;
    }
  }

  async #register(): Promise<void> {
    const { metadata, incarnation, settings, logger } = this.#options;
    const node = { ...this.#options.node, incarnation: incarnation() };
    const disks = this.#options.disks().map(({ path, diskId, statistics }) => {
      const disk = { diskId, capacityBytes: statistics.capacityBytes, state: statistics.state };
      const pool = settings.diskPools[path];
      return pool === undefined ? disk : { ...disk, pool };
    });
    const others = disks.length < settings.diskPaths.length && { hasUnopenedDisks: true };
    const options = { timeoutMs: REGISTER_TIMEOUT_MS, signal: this.#stop.signal };
    await metadata.root('RegisterNode', { node, disks, ...others }, options);
    this.#isRegistered = true;
    logger.info({ incarnation: node.incarnation, disks: disks.length }, 'node registered');
  }

  async #heartbeat(): Promise<void> {
    const options = { timeoutMs: HEARTBEAT_TIMEOUT_MS, signal: this.#stop.signal };
    const { isRegistered } = await this.#options.metadata.heartbeat(this.#report(), options);
    this.#isRegistered = isRegistered;
  }

  #report(): NodeHeartbeat {
    const { node, incarnation, settings } = this.#options;
    const reports = this.#options.disks();
    const disks = reports.map(({ diskId, statistics }) => ({ diskId, ...statistics }));
    const downPaths = settings.diskPaths.filter(
      (path) => !reports.some((disk) => disk.path === path && disk.statistics.state !== 'down'),
    );
    return {
      nodeId: node.nodeId,
      incarnation: incarnation(),
      disks,
      ...(downPaths.length > 0 && { downPaths }),
    };
  }

  async #run(): Promise<void> {
    const { clock, nodeHost } = this.#options;
    const { signal } = this.#stop;
    // Wait for startup to finish: the first heartbeat makes the cluster send requests to this node.
    while (nodeHost.isBusy?.() === true && !signal.aborted) await clock.sleep(BUSY_POLL_MS);
    while (!signal.aborted) {
      const startedMs = clock.monotonicMs();
      const beatMs = untilBeatMs(clock);
      await this.beat();
      const intervalMs = this.#isRegistered ? beatMs : REGISTER_INTERVAL_MS;
      const restMs = Math.max(0, startedMs + intervalMs - clock.monotonicMs());
      await clock.sleep(restMs, signal).catch(() => undefined);
    }
  }
}
