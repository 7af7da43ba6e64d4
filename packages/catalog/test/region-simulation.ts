import { seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';

import { draftOf, START_MS } from './index-fixture';
import { MergeModel, newestFirst } from './merge-model';
import type { WrittenVersion } from './merge-model';
import { ReplicatingRegion } from './replicating-region';

const NAMES = ['east', 'north', 'west'];
const KEYS = ['a', 'b', 'c'];
/** Some buckets have equal bits in their ids, and others have neighbouring ones (O3). */
const BUCKET_BITS = [0x10, 0x10, 0x18, 0x17, 0x7f8];
const SKEW_MS_MAX = 2_000;
const STEPS = 150;
/** A connection is cut off for this many steps. */
const CUT_STEPS_MAX = 60;
/** A worker reads this many events at a time. */
const EVENTS_MAX = 20;
const ROUNDS_MAX = 1_000;

/** An in-flight copy of a version. Its content can be stale when it arrives. */
interface Copy {
  readonly from: ReplicatingRegion;
  readonly to: ReplicatingRegion;
  readonly head: VersionHead;
}

/**
 * Regions that all take writes, with workers that copy late, twice, in any order, and that forget
 * what they did. Checked all the time: the order of versions, that what is written is newer than
 * all that its region has seen, and that nothing deleted comes back. Checked at the end: the merge
 * rule.
 */
export class RegionSimulation {
  readonly #random: Random;
  readonly #model = new MergeModel();
  readonly regions: ReplicatingRegion[] = [];
  #nowMs = START_MS;
  #writes = 0;
  readonly #skewMs = new Map<string, number>();
  /** The greatest sequence that a region has seen for a key, also of versions that are gone. */
  readonly #newest = new Map<string, number>();
  /** Connections that are cut off, with the number of steps until they are back. */
  readonly #cuts = new Map<string, number>();
  #copies: Copy[] = [];
  /** Copies that arrived. Each can arrive again at any time. */
  readonly #sent: Copy[] = [];

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  async run(regionCount: number): Promise<void> {
    const names = NAMES.slice(0, regionCount);
    for (const name of names) {
      const bits = this.#one(BUCKET_BITS).toString(16).padStart(8, '0');
      const bucketId = bits + NAMES.indexOf(name).toString(16).padStart(24, '0');
      const others = names.filter((other) => other !== name);
      this.regions.push(await ReplicatingRegion.open({ name, bucketId, others }));
    }
    await this.#writeBeforeReplication();
    for (let step = 0; step < STEPS; step += 1) await this.#step();
    await this.#heal();
    for (const region of this.regions) await this.#checkEnd(region);
  }

  /** Versions with the id `null` come from before versioning was enabled. */
  async #writeBeforeReplication(): Promise<void> {
    for (const region of this.regions) {
      region.versioning = 'suspended';
      for (let write = this.#random.below(4); write > 0; write -= 1) await this.#write(region);
      region.versioning = 'enabled';
      for (const consumer of region.others) {
        await region.run('SetEventConsumer', { consumer, isActive: true });
      }
      await region.requestCopies();
    }
  }

  async #step(): Promise<void> {
    if (this.#chance(0.5)) this.#nowMs += this.#random.below(this.#chance(0.1) ? 2_000 : 3);
    for (const [name, steps] of this.#cuts) {
      if (steps === 0) this.#cuts.delete(name);
      else this.#cuts.set(name, steps - 1);
    }
    const region = this.#one(this.regions);
    if (this.#chance(0.02)) {
      this.#cuts.set(
        `${region.name} ${this.#one(region.others)}`,
        this.#random.below(CUT_STEPS_MAX),
      );
    }
    if (this.#chance(0.05)) this.#skewMs.set(region.name, this.#random.below(SKEW_MS_MAX));
    if (this.#chance(0.02)) await this.#loseEvents(region);
    if (this.#chance(0.5)) await this.#act(region);
    else if (this.#chance(0.4)) await this.#work(region);
    else await this.#deliver();
  }

  #setClock({ name, driver }: ReplicatingRegion): void {
    driver.nowMs = this.#nowMs + (this.#skewMs.get(name) ?? 0);
  }

  /** One request of a client. */
  async #act(region: ReplicatingRegion): Promise<void> {
    this.#setClock(region);
    const heads = await region.heads(this.#one(KEYS));
    if (heads.length === 0 || this.#chance(0.4)) return this.#write(region);
    const head = this.#one(heads);
    const { key, versionId } = head;
    if (this.#chance(0.3)) {
      await region.delete(key, versionId);
      this.#model.delete(region.name, originOf(head));
    } else if (this.#chance(0.2)) {
      // Somebody deletes a version everywhere, and it may not be everywhere yet.
      const isDistinct = new Set(this.regions.map(({ bucketId }) => bucketId.slice(0, 8)));
      if (versionId === 'null' || isDistinct.size < this.regions.length) return;
      for (const each of this.regions) {
        this.#setClock(each);
        await each.delete(key, versionId);
        this.#model.delete(each.name, originOf(head));
      }
    } else if (!head.isDeleteMarker) {
      this.#writes += 1;
      const what = this.#chance(0.5)
        ? { tags: { n: `${this.#writes}` } }
        : { acl: `${this.#writes}` };
      await region.change(head, what);
      const { tags, acl, changed } = (await region.head(key, versionId))!;
      this.#model.change(originOf(head), { tags, acl, changed: changed! });
    }
  }

  async #write(region: ReplicatingRegion): Promise<void> {
    this.#setClock(region);
    this.#writes += 1;
    const key = this.#one(KEYS);
    const text = `text ${this.#writes}`;
    if (this.#chance(0.3)) await region.delete(key);
    else if (this.#chance(0.8)) await region.put(key, text);
    else await region.putInParts({ ...draftOf(key, 0, text), ...region.requestedCopies() });
    const head = (await region.head(key, null))!;
    expect(head.replica).toBeUndefined();
    expect(head.sequence).toBeGreaterThan(this.#newest.get(`${region.name} ${key}`) ?? 0);
    this.#note(region, head);
    this.#model.write(originOf(head));
  }

  /** The worker reads events and sends versions whose copy is pending. */
  async #work(region: ReplicatingRegion, destination = this.#one(region.others)): Promise<void> {
    const chosen = await region.events(destination, 1 + this.#random.below(EVENTS_MAX));
    const to = this.regions.find(({ name }) => name === destination)!;
    for (const { key, versionId } of chosen) {
      const head = await region.head(key, versionId);
      if (head?.replication?.[destination]?.status !== 'PENDING') continue;
      this.#copies.push({ from: region, to, head });
    }
    // A replication worker that crashes before this checkpoint reads the same events again.
    const last = chosen.at(-1);
    const isHandled = this.#copies.every((copy) => copy.from !== region || copy.to !== to);
    if (last === undefined || !isHandled) return;
    await region.run('AdvanceEventConsumer', {
      consumer: destination,
      position: last.position + 1,
    });
  }

  async #deliver(): Promise<void> {
    const isAgain = this.#sent.length > 0 && this.#chance(0.2);
    const copy = isAgain
      ? this.#one(this.#sent)
      : this.#copies[this.#random.below(this.#copies.length)];
    if (copy === undefined) return;
    const { from, to, head } = copy;
    if (this.#cuts.has(`${from.name} ${to.name}`)) return;
    this.#copies = this.#copies.filter((other) => other !== copy);
    this.#setClock(to);
    await to.receive(head, from.name, this.#random);
    await this.#checkKey(to, head.key);
    this.#sent.push(copy);
    if (this.#chance(0.9)) await from.acknowledge(head, to.name);
    // The response was lost.
    else this.#copies.push(copy);
  }

  /** The log was full, so the worker compares the whole bucket. */
  async #loseEvents(region: ReplicatingRegion): Promise<void> {
    for (const consumer of region.others) {
      await region.run('SetEventConsumer', { consumer, isActive: false });
      await region.run('SetEventConsumer', { consumer, isActive: true });
    }
    await region.requestCopies();
  }

  /** All connections work again, and nobody writes. */
  async #heal(): Promise<void> {
    this.#cuts.clear();
    this.#nowMs += SKEW_MS_MAX;
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      while (this.#copies.length > 0) await this.#deliver();
      for (const region of this.regions) {
        for (const destination of region.others) await this.#work(region, destination);
      }
      const heads = await Promise.all(this.regions.map((region) => region.heads()));
      if (this.#copies.length === 0 && heads.flat().every(isCopied)) return;
    }
    throw new Error('copies stay PENDING');
  }

  /** Checks a key's invariants: version order, and that no deleted version returns. */
  async #checkKey(region: ReplicatingRegion, key: string): Promise<void> {
    const heads = await region.heads(key);
    for (const head of heads) this.#note(region, head);
    const versions = heads.map(originOf);
    expect(versions).toEqual([...versions].sort(newestFirst));
    expect(versions.filter((version) => this.#model.isDeletedIn(region.name, version))).toEqual([]);
  }

  async #checkEnd(region: ReplicatingRegion): Promise<void> {
    const { bucketId } = region;
    const { rules } = await region.driver.query('GetCopyBacklog', { bucketId });
    expect(rules).toEqual([]);
    for (const key of KEYS) {
      await this.#checkKey(region, key);
      const heads = await region.heads(key);
      const expected = this.#model.versionsOf(key);
      const kept = heads.filter((head) => !this.#model.mayKeep(region.name, originOf(head)));
      expect(kept.map(originOf)).toEqual(expected);
      for (const head of kept) {
        const { tags, acl, changed } = head;
        const change = this.#model.changeOf(originOf(head));
        if (change !== null) expect({ tags, acl, changed }).toEqual(change);
      }
    }
  }

  #note({ name }: ReplicatingRegion, { key, sequence }: VersionHead): void {
    const of = `${name} ${key}`;
    this.#newest.set(of, Math.max(sequence, this.#newest.get(of) ?? 0));
  }

  #chance(probability: number): boolean {
    return this.#random.next() < probability;
  }

  #one<T>(list: readonly T[]): T {
    return list[this.#random.below(list.length)] as T;
  }
}

/** A version as the region that wrote it knows it. */
function originOf({ key, etag, replica, versionId, sequence }: VersionHead): WrittenVersion {
  return { key, versionId, sequence: replica?.sequence ?? sequence, etag };
}

function isCopied({ replication = {} }: VersionHead): boolean {
  return Object.values(replication).every(({ status }) => status === 'COMPLETED');
}
