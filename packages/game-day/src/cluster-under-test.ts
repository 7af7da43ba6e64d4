import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

import type { ClusterStatus } from '@azimuth/admin';
import { assert, NO_FAULTS, required, StoreError } from '@azimuth/common';
import type { Faults, Random } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import { liveNodes, readClusterDocument } from './dev-cluster/cluster-document';
import type { ProcessDocument, RegionDocument } from './dev-cluster/cluster-document';
import { sendControl } from './dev-cluster/control-socket';
import type { ControlAction } from './dev-cluster/control-socket';
import type { ScopedRule } from './dev-cluster/links/link-rule';
import type { GameDayContext } from './game-day-context';
import { STATUS_PAUSE_MS, waitUntilProtected } from './tested-cluster';
import type { TestedCluster } from './tested-cluster';

const LEADER_TIMEOUT_MS = 15_000;
const FAULTS_NOTICED_MS = 300;
/** Expected time from requesting an index group split until it is complete. */
const SPLIT_MS = 1_500;

export interface ClusterUnderTestOptions extends GameDayContext {
  readonly directory: string;
}

/** A development cluster, with methods to inject faults and to repair them. */
export class ClusterUnderTest implements TestedCluster {
  readonly #options: ClusterUnderTestOptions;
  readonly #all: readonly ProcessDocument[];
  #failing: readonly string[] = [];
  #indexGroups = 1;
  /** Times of the injected faults, oldest first. */
  readonly #faultsMs: number[] = [];

  /** Every node must be running: only those running now will be restarted after a fault. */
  constructor(options: ClusterUnderTestOptions) {
    this.#options = options;
    this.#all = liveNodes(this.region());
  }

  region(): RegionDocument {
    return required(this.regions()[0], 'region');
  }

  /** All regions. Faults are injected into the first one. */
  regions(): readonly RegionDocument[] {
    return readClusterDocument(this.#options.directory).regions;
  }

  zones(): readonly string[] {
    return [...new Set(this.#all.map(({ zone }) => zone))].sort();
  }

  async zone(action: ControlAction, ...names: string[]): Promise<void> {
    await this.#control('zone', action, names);
  }

  async node(action: ControlAction, ...names: string[]): Promise<void> {
    await this.#control('node', action, names);
  }

  /** Freezes a zone, waits `frozenMs`, resumes the zone, and waits `thawedMs`. */
  async stall(zone: string, frozenMs: number, thawedMs: number): Promise<void> {
    await this.zone('freeze', zone);
    await this.pause(frozenMs);
    await this.zone('thaw', zone);
    await this.pause(thawedMs);
  }

  pause(durationMs: number): Promise<void> {
    return this.#options.clock.sleep(durationMs);
  }

  /** Sets link faults. A new rule replaces the previous one between the same zones or nodes. */
  async links(...rules: readonly ScopedRule[]): Promise<void> {
    this.#noteFault();
    await sendControl(this.#options.directory, { action: 'set-links', rules });
  }

  async healLinks(): Promise<void> {
    await sendControl(this.#options.directory, { action: 'heal-links' });
  }

  /** Injects faults into nodes until `healFaults`. */
  async faults(faults: Partial<Faults>, ...names: readonly string[]): Promise<void> {
    this.#noteFault();
    if (faults.diskErrors !== undefined) this.#failing = [...this.#failing, ...names];
    await this.#setFaults({ ...NO_FAULTS, ...faults }, names);
  }

  /** `sinceMs` itself, followed by the times of all faults that were injected since then. */
  faultsSince(sinceMs: number): readonly number[] {
    return [sinceMs, ...this.#faultsMs.filter((each) => each >= sinceMs)];
  }

  async healFaults(): Promise<void> {
    const names = this.#all.map(({ node }) => node);
    this.#failing = [];
    await this.#setFaults(NO_FAULTS, names);
  }

  /** Nodes given disk errors since the last `healFaults`. Such disks stay fenced after it. */
  nodesWithFailingDisks(): readonly string[] {
    return this.#failing;
  }

  nodes(role: string): readonly string[] {
    return this.#all.filter((each) => each.role === role).map(({ node }) => node);
  }

  nodesIn(zones: readonly string[]): readonly string[] {
    return this.#all.filter(({ zone }) => zones.includes(zone)).map(({ node }) => node);
  }

  /** Polls the cluster status until `isReported`. @throws StoreError UNAVAILABLE after 15 s */
  async waitForStatus(what: string, isReported: (status: ClusterStatus) => boolean): Promise<void> {
    const { clock, inspector } = this.#options;
    const deadlineMs = clock.monotonicMs() + LEADER_TIMEOUT_MS;
    while (!isReported(await inspector.status())) {
      if (clock.monotonicMs() > deadlineMs)
        throw new StoreError('UNAVAILABLE', { reason: `the status does not report ${what}` });
      await clock.sleep(STATUS_PAUSE_MS);
    }
  }

  anyNode(role: string): string {
    const nodes = this.nodes(role);
    return required(nodes[this.#options.random.below(nodes.length)], role);
  }

  /** The node that leads the root group. Waits while the group elects a new leader. */
  async leadingNode(): Promise<string> {
    const { clock, inspector } = this.#options;
    const deadlineMs = clock.monotonicMs() + LEADER_TIMEOUT_MS;
    for (;;) {
      const status = await inspector.status();
      const leader = status.raftGroups.find(({ group }) => group === 'root')?.leader ?? null;
      const node = [...this.#all, ...liveNodes(this.region())].find(({ id }) => id === leader);
      if (node !== undefined) return node.node;
      if (clock.monotonicMs() > deadlineMs) {
        throw new StoreError('UNAVAILABLE', { reason: 'no metadata node leads the root group' });
      }
      await clock.sleep(STATUS_PAUSE_MS);
    }
  }

  async leadingZone(): Promise<string> {
    const leader = await this.leadingNode();
    return required(this.#all.find(({ node }) => node === leader)?.zone, 'leader');
  }

  /** Requests an index group split. Returns at a random moment before, during or after it. */
  async beginSplit(): Promise<void> {
    const { inspector, clock, random } = this.#options;
    const { settings } = required(await inspector.map(LEADER_TIMEOUT_MS), 'cluster map');
    this.#indexGroups = Math.min(settings.indexGroups + 1, INDEX_GROUPS_MAX);
    await inspector.split({ to: this.#indexGroups, wait: false });
    await clock.sleep(random.below(SPLIT_MS));
  }

  async finishSplit(): Promise<void> {
    await this.#options.inspector.split({ to: this.#indexGroups, wait: true });
  }

  /** Moves each node of these roles into its own server, if possible, so that it can fail alone. */
  async separate(roles: readonly string[]): Promise<void> {
    const { processes, hasStorageServers } = this.region();
    const movable = roles.filter(
      (role) => hasStorageServers || !['metadata', 'storage'].includes(role),
    );
    for (const { nodes = [] } of processes) {
      const names = nodes.filter(({ role }) => movable.includes(role)).map(({ node }) => node);
      if (names.length === 0) continue;
      await this.node('separate', ...names);
      await this.waitUntilProtected();
    }
  }

  async startStopped(): Promise<void> {
    const running = new Set(liveNodes(this.region()).map(({ node }) => node));
    const stopped = this.#all.map(({ node }) => node).filter((node) => !running.has(node));
    if (stopped.length > 0) await this.node('start', ...stopped);
  }

  async thawFrozen(): Promise<void> {
    const frozen = liveNodes(this.region()).filter(({ state }) => state === 'frozen');
    if (frozen.length > 0) await this.node('thaw', ...frozen.map(({ node }) => node));
  }

  /** Deletes all disks of a storage node that is not running. */
  wipeDisks(nodeId: string): void {
    assert(
      liveNodes(this.region()).every(({ node, id }) => node !== nodeId && id !== nodeId),
      'wiping a running node',
    );
    for (const disk of this.#disksOf(nodeId)) rmSync(disk, { recursive: true, force: true });
  }

  /** Flips random bits in the segment files of a storage node, without its knowledge. */
  flipBits(nodeId: string, count: number): void {
    const files = this.#disksOf(nodeId).flatMap((disk) => {
      const segments = join(disk, 'segments');
      const names = existsSync(segments)
        ? readdirSync(segments, { recursive: true, encoding: 'utf8' })
        : [];
      return names.filter((name) => name.endsWith('.segment')).map((name) => join(segments, name));
    });
    for (let done = 0; done < count && files.length > 0; done += 1) {
      flipBit(required(files[this.#options.random.below(files.length)], 'file'), this.#options);
    }
  }

  waitUntilProtected(): Promise<void> {
    return waitUntilProtected(this.#options.inspector, this.#options.clock);
  }

  endpoint(): S3Endpoint {
    return endpointOf(this.region());
  }

  async #setFaults(faults: Faults, names: readonly string[]): Promise<void> {
    await sendControl(this.#options.directory, { action: 'set-faults', names, faults });
    // Each node reads its faults file four times a second.
    await this.#options.clock.sleep(FAULTS_NOTICED_MS);
  }

  async #control(
    scope: 'zone' | 'node',
    action: ControlAction,
    names: readonly string[],
  ): Promise<void> {
    if (action === 'kill' || action === 'freeze') this.#noteFault();
    await sendControl(this.#options.directory, { action, scope, names });
  }

  #noteFault(): void {
    this.#faultsMs.push(this.#options.clock.monotonicMs());
  }

  #disksOf(name: string): string[] {
    return this.#all
      .filter(({ role, node, id }) => role === 'storage' && [node, id].includes(name))
      .map(({ node }) => join(this.#options.directory, this.region().name, node, 'disk-1'));
  }
}

export function endpointOf({ endpoint, name, accessKey, secretKey }: RegionDocument): S3Endpoint {
  return { url: endpoint, region: name, accessKey, secretKey };
}

/** Flips one bit of a file. Does nothing when the file is empty or no longer exists. */
function flipBit(path: string, { random }: { readonly random: Random }): void {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return;
  const file = openSync(path, 'r+');
  try {
    const at = random.below(size);
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, at);
    byte[0] = (byte[0] ?? 0) ^ (1 << random.below(8));
    writeSync(file, byte, 0, 1, at);
  } finally {
    closeSync(file);
  }
}
