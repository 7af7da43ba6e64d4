/** Drills for failures that need an operator. Each follows the advice of `azimuth status`. */
import { hash } from 'node:crypto';

import { invalidArgument, required, StoreError, sumOf, systemNetwork } from '@azimuth/common';
import { elementsOf, S3Session } from '@azimuth/s3-protocol';

import type { Scenario } from './scenario';
import { plainResult } from './scenario-result';
import type { RunOptions, ScenarioResult } from './scenario-result';

const MIB = 1024 * 1024;
const REQUEST_TIMEOUT_MS = 30_000;
const POLL_MS = 1_000;
const STEP_TIMEOUT_MS = 3 * 60_000;
/** How long to wait for garbage collection: its default grace period plus working time. */
const GARBAGE_TIMEOUT_MS = 10 * 60_000 + STEP_TIMEOUT_MS;
const FILLED_DISK_BYTES_MAX = 1024 * MIB;
const FILLER_BYTES = 5 * MIB;
/** One object size for each storage form: inline, replicated and erasure-coded. */
const SIZES_BYTES = [100, 20_000, 300_000];
const OBJECTS_PER_SIZE = 10;

export const FULL_DISKS_IN_OUTAGE = drillScenario({
  name: 'full-in-outage',
  story: 'The disks fill up and a zone is killed. Deleting objects must free space for writes.',
  async play(drill, { cluster, inspector }) {
    if ((await drill.disks()).some(({ capacityBytes }) => capacityBytes > FILLED_DISK_BYTES_MAX))
      throw invalidArgument(
        'the disks are too large to fill',
        `start the cluster with --config-override storage.diskCapacityBytes=${400 * MIB}`,
      );
    const countShards = async () =>
      sumOf((await drill.disks()).map((disk) => disk.shardCount ?? NaN));
    const shardsBefore = await countShards();
    const fill = () => drill.put(`filler-${drill.keys.length}`, FILLER_BYTES);
    while (await fill());
    await cluster.zone('kill', await cluster.leadingZone());
    await drill.until('the outage', async () => (await inspector.status()).outages.length > 0);
    while (await fill());
    for (const key of drill.keys.slice(1)) await drill.remove(key);
    await drill.until('free space', () => drill.put('after', 2 * FILLER_BYTES), GARBAGE_TIMEOUT_MS);
    await cluster.startStopped();
    // Three blobs of up to k + m shards may remain: one for each of the two undeleted objects, and
    // the reduced-redundancy blob in which the second was first stored during the zone outage.
    const { k, m } = required(await inspector.map(REQUEST_TIMEOUT_MS), 'map').settings
      .erasureProfile;
    const isClean = async () => (await countShards()) <= shardsBefore + 3 * (k + m);
    await drill.until('the deletions in the returned zone', isClean, GARBAGE_TIMEOUT_MS);
    await drill.finish();
  },
});

export const LOSS_BEYOND_PARITY = drillScenario({
  name: 'beyond-parity',
  story: 'All disks of two zones are replaced by empty ones. The operator accepts the loss.',
  async play(drill, { cluster, inspector, bucket }) {
    await drill.requireNoOtherData();
    for (const sizeBytes of SIZES_BYTES) {
      for (let index = 0; index < OBJECTS_PER_SIZE; index += 1)
        await drill.until('a write', () => drill.put(`${sizeBytes}-${index}`, sizeBytes));
    }
    await cluster.waitUntilProtected();
    const zones = cluster.zones().slice(0, 2);
    const nodes = (await inspector.status()).storage.filter(({ zone }) => zones.includes(zone));
    const diskIds = nodes.flatMap(({ disks }) => disks.map(({ diskId }) => diskId));
    await cluster.zone('kill', ...zones);
    for (const { nodeId } of nodes) cluster.wipeDisks(nodeId);
    await cluster.startStopped();
    await drill.until('the advice to accept the loss', async () => {
      const lost = (await drill.disks()).filter(({ state }) => state === 'lost');
      return (
        lost.length >= diskIds.length && (await inspector.health()).advice.includes('loss accept')
      );
    });
    const lost = (await inspector.acceptLoss()).filter((version) => version.bucket === bucket);
    if (lost.length === 0)
      drill.violations.push('nothing was lost, so the drill has shown nothing');
    await cluster.waitUntilProtected();
    for (const diskId of diskIds)
      await drill.until('the removal of a disk', () =>
        inspector.removeDisk(diskId).then(() => true),
      );
    await drill.untilHealthy();
    for (const { key, sizeBytes } of lost) {
      const outcome = await drill.read(key);
      if (outcome !== 403)
        drill.violations.push(`${key}: listed as lost, but a read gave ${outcome}`);
      await drill.until('a write', () => drill.put(key, sizeBytes));
    }
    await drill.finish();
  },
});

interface DrillPlan extends Pick<Scenario, 'name' | 'story'> {
  readonly play: (drill: Drill, options: RunOptions) => Promise<void>;
}

function drillScenario({ name, story, play }: DrillPlan): Scenario {
  const about = { name, story, outageMsMax: null };
  const run = async (options: RunOptions): Promise<ScenarioResult> => {
    const { clock, cluster } = options;
    const startMs = clock.monotonicMs();
    const drill = new Drill(options);
    try {
      await drill.createBucket();
      await play(drill, options);
    } finally {
      drill.close();
      await cluster.startStopped();
    }
    const { operations, violations } = drill;
    const seconds = (clock.monotonicMs() - startMs) / 1_000;
    return { ...plainResult(about), seconds, operations, violations };
  };
  const nothing = () => Promise.resolve();
  return { ...about, needs: [], isOptIn: true, inject: nothing, heal: nothing, run };
}

/** An S3 test client that remembers the hash of each acknowledged object, to verify it later. */
class Drill {
  readonly violations: string[] = [];
  operations = 0;
  readonly #hashes = new Map<string, string>();
  readonly #session: S3Session;
  readonly #options: RunOptions;

  constructor(options: RunOptions) {
    const limits = { idleTimeoutMs: REQUEST_TIMEOUT_MS };
    this.#options = options;
    this.#session = new S3Session(
      options.cluster.endpoint(),
      { network: systemNetwork, clock: options.clock },
      limits,
    );
  }

  get keys(): readonly string[] {
    return [...this.#hashes.keys()];
  }

  async createBucket(): Promise<void> {
    await this.#send('PUT', '');
  }

  /** Guards a destructive drill. @throws StoreError INVALID_ARGUMENT if user buckets may exist */
  async requireNoOtherData(): Promise<void> {
    const { status, body } = await this.#session.send({ method: 'GET', path: '/' });
    const names = [...elementsOf(body.toString(), 'Name')];
    if (status === 200 && names.every(({ content }) => content.startsWith('game-day-'))) return;
    throw invalidArgument('this scenario would destroy other buckets', 'use a new cluster');
  }

  /** Returns true when the write was acknowledged. */
  async put(key: string, sizeBytes: number): Promise<boolean> {
    const body = Buffer.alloc(sizeBytes, this.#options.random.bytes(1_021));
    const response = await this.#send('PUT', key, body).catch(() => null);
    if (response?.status === 200) this.#hashes.set(key, hash('sha256', body));
    return response?.status === 200;
  }

  /** Compares the object with its last write. Returns the HTTP status of a read that fails. */
  async read(key: string): Promise<'intact bytes' | 'wrong bytes' | number> {
    const { status, body } = await this.#send('GET', key);
    if (status !== 200) return status;
    const expected = required(this.#hashes.get(key), key);
    return hash('sha256', body) === expected ? 'intact bytes' : 'wrong bytes';
  }

  async remove(key: string): Promise<void> {
    await this.until('a delete', async () => (await this.#send('DELETE', key)).status === 204);
    this.#hashes.delete(key);
  }

  async disks() {
    return (await this.#options.inspector.status()).storage.flatMap(({ disks }) => disks);
  }

  untilHealthy(): Promise<void> {
    const { inspector } = this.#options;
    return this.until(
      'a healthy status',
      async () => (await inspector.health()).level === 'healthy',
      GARBAGE_TIMEOUT_MS,
    );
  }

  /** Waits for a healthy cluster, and then checks and deletes each object. */
  async finish(): Promise<void> {
    await this.untilHealthy();
    for (const key of this.keys) {
      const outcome = await this.read(key);
      if (outcome !== 'intact bytes') this.violations.push(`${key}: a read gave ${outcome}`);
      await this.remove(key);
    }
  }

  /** Polls `isDone`, whose errors count as false. @throws StoreError TIMEOUT */
  async until(what: string, isDone: () => Promise<boolean>, timeoutMs = STEP_TIMEOUT_MS) {
    const { clock, inspector } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!(await isDone().catch(() => false))) {
      if (clock.monotonicMs() > deadlineMs) {
        const { reason } = await inspector.health();
        throw new StoreError('TIMEOUT', { reason: `no end of the wait for ${what} (${reason})` });
      }
      await clock.sleep(POLL_MS);
    }
  }

  close(): void {
    this.#session.close();
  }

  #send(method: 'GET' | 'PUT' | 'DELETE', key: string, body?: Buffer) {
    this.operations += 1;
    const path = `/${this.#options.bucket}/${key}`;
    return this.#session.send({ method, path, ...(body && { body }) });
  }
}
