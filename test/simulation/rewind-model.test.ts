/**
 * Random histories of a bucket beside a model that takes a picture of the bucket after each step.
 * Replay one with `SEED=7 npx jest test/simulation/rewind-model`.
 */
import { readUsage } from '@azimuth/cluster-client';

import { BUCKET, DAY_MS, RewindStory } from './rewind-story';

const KEYS = ['a', 'a/b', 'a/c', 'a\0', 'b/a', 'é'];
const KILL = new Error('the owner of the job dies');
const STEPS = 80;
const SEEDS = process.env['SEED'] ? [Number(process.env['SEED'])] : [...Array(32).keys()];

interface Version {
  readonly key: string;
  readonly versionId: string;
  /** The version's ETag, or null for a delete marker. */
  readonly etag: string | null;
  blobId: string | null;
  isHeld: boolean;
  state: 'exists' | 'kept' | 'gone';
  removedMs: number;
}

class Model {
  readonly story: RewindStory;
  /** All versions, oldest first. */
  readonly versions: Version[] = [];
  readonly blobIds: string[] = [];
  /** By time, the current version of each key. */
  readonly pictures = new Map<number, Map<string, Version>>();
  windowDays = 0;

  constructor(story: RewindStory) {
    this.story = story;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.story.random.below(items.length)]!;
  }

  existing(key?: string): Version[] {
    return this.versions.filter(
      (each) => each.state === 'exists' && each.key === (key ?? each.key),
    );
  }

  current(key: string): Version | undefined {
    return this.existing(key).at(-1);
  }

  takePicture(): void {
    this.pictures.set(this.story.nowMs, new Map(this.existing().map((each) => [each.key, each])));
  }

  remove(key: string, versionId: string): void {
    const version = this.existing(key).find((each) => each.versionId === versionId);
    const state = this.windowDays > 0 ? 'kept' : 'gone';
    if (version) Object.assign(version, { state, removedMs: this.story.nowMs });
  }

  add(key: string, versionId: string, etag: string | null, blobId: string | null): Version {
    this.remove(key, versionId);
    const version = { key, versionId, etag, blobId, isHeld: false, removedMs: 0 };
    this.versions.push({ ...version, state: 'exists' });
    return this.versions.at(-1)!;
  }

  async put(key: string): Promise<void> {
    const isHeld = this.story.bucket.versioning === 'enabled' && this.story.random.below(8) === 0;
    const etag = `content ${this.versions.length}`;
    const { versionId, blobId } = await this.story.put(
      key,
      etag,
      isHeld ? { legalHold: { east: 1 } } : {},
    );
    this.add(key, versionId, etag, blobId).isHeld = isHeld;
    this.blobIds.push(blobId);
  }

  async deleteKey(key: string): Promise<void> {
    const { versionId } = await this.story.delete(key);
    if (versionId === null) this.remove(key, 'null');
    else this.add(key, versionId, null, null);
  }

  async deleteVersion({ key, versionId, isHeld }: Version): Promise<void> {
    const deletion = this.pick([
      () => this.story.delete(key, versionId),
      () => this.story.applyLifecycle(key, versionId, { kind: 'delete' }),
    ])();
    if (isHeld) return expect(deletion).rejects.toThrow('OBJECT_LOCKED');
    await deletion;
    this.remove(key, versionId);
  }

  /** Relocates bytes: a transition affects one version, and a blob move all that share the blob. */
  async moveBytes(version: Version): Promise<void> {
    const { key, versionId, blobId: oldBlobId } = version;
    if (oldBlobId === null) return;
    const blob = this.story.newBlob(key);
    this.blobIds.push(blob.blobId);
    if (this.pick([true, false])) {
      const effect = { kind: 'transition', storageClass: 'GLACIER' } as const;
      await this.story.applyLifecycle(key, versionId, effect, blob);
      version.blobId = blob.blobId;
    } else {
      const args = { oldBlobId, blob, missing: [], mapVersion: 0 };
      await this.story.metadata.index(this.story.groupOf(key), 'ReplaceBlob', args);
      for (const each of this.versions) if (each.blobId === oldBlobId) each.blobId = blob.blobId;
    }
  }

  async passDay(): Promise<void> {
    this.story.nowMs += DAY_MS;
    await this.story.expire();
    for (const each of this.versions) {
      if (each.state === 'kept' && each.removedMs + this.windowDays * DAY_MS <= this.story.nowMs)
        each.state = 'gone';
    }
  }

  async changeSettings(): Promise<void> {
    const { versioning } = this.story.bucket;
    if (versioning === 'unversioned' && this.story.random.below(3) > 0) return;
    const next = this.pick(['enabled', 'suspended'] as const);
    await this.story.metadata.root('SetBucketVersioning', { ...BUCKET, versioning: next });
    this.windowDays = this.pick([0, 2]);
    await this.story.setWindow(this.windowDays);
  }

  /** A client writes one key while the job runs, and the owner of the job dies now and then. */
  async rewind(): Promise<void> {
    const { story } = this;
    const [toMs, then] = this.pick([...this.pictures].slice(0, -1));
    const prefix = this.pick(['', '', 'a']);
    const before = new Map(KEYS.map((key) => [key, this.current(key)]));
    await story.beginRewind(toMs, prefix);
    story.mark();
    let written: string | undefined;
    story.beforeCommand = async (name) => {
      if (name === 'SaveBucketScan' && story.random.below(3) === 0) throw KILL;
      if (name !== 'RewindKeys' || written !== undefined) return;
      written = this.pick(KEYS);
      await this.put(written);
    };
    const run = (): ReturnType<RewindStory['runRewind']> =>
      story.runRewind().catch((error: unknown) => {
        if (error !== KILL) throw error;
        return run();
      });
    const report = await run();
    story.beforeCommand = () => Promise.resolve();
    const named = (key: string) => report.named.find((each) => each.key === key)?.action;
    let changes = 0;
    for (const key of KEYS) {
      const [old, now] = [then.get(key), before.get(key)];
      const isGone = old?.state === 'gone' && old.etag !== null;
      const isLeft = key === written || isGone || !key.startsWith(prefix);
      const wanted = isLeft ? this.current(key) : old;
      const found = await story.find(key);
      expect([key, found?.head.etag || null]).toEqual([key, wanted?.etag ?? null]);
      if (isGone && key !== written && key.startsWith(prefix) && old.etag !== now?.etag)
        expect(named(key)).toBe('gone');
      if (
        key === written &&
        key.startsWith(prefix) &&
        (old?.etag ?? null) !== (now?.etag ?? null) &&
        !isGone
      )
        expect(named(key)).toBe('written');
      if (found === null && this.current(key) !== undefined) this.remove(key, 'null');
      else if (found?.head.rewindMs !== report.startedMs) continue;
      else this.add(key, found.head.versionId, old?.etag ?? null, old?.blobId ?? null);
      changes += 1;
    }
    expect(report.restore + report.remove).toBe(changes);
  }

  async step(): Promise<void> {
    const version = this.existing().length === 0 ? null : this.pick(this.existing());
    const choice = this.story.random.below(20);
    if (choice < 8 || version === null) await this.put(this.pick(KEYS));
    else if (choice < 10) await this.deleteKey(this.pick(KEYS));
    else if (choice < 13) await this.deleteVersion(version);
    else if (choice < 15) await this.moveBytes(version);
    else if (choice < 16) await this.changeSettings();
    else if (choice < 17) await this.passDay();
    else if (this.pictures.size > 1) await this.rewind();
    this.takePicture();
    this.story.nowMs += this.pick([0, 0, 1, 2]);
  }

  async checkReads(timeMs: number, picture: ReadonlyMap<string, Version>): Promise<void> {
    const readable: string[] = [];
    for (const key of KEYS) {
      const [version, found] = [picture.get(key), await this.story.findAt(key, timeMs)];
      const seen =
        found === 'gone'
          ? found
          : [found?.head.etag || null, found?.body?.blobs[0]?.blobId ?? null];
      const isGone = version?.state === 'gone' && version.etag !== null;
      expect([key, seen]).toEqual([
        key,
        isGone ? 'gone' : [version?.etag ?? null, version?.blobId ?? null],
      ]);
      if (version?.etag != null && !isGone) readable.push(`${key} ${version.etag}`);
    }
    const query = { ...BUCKET, prefix: '', delimiter: '', after: null, limit: 100, withKept: true };
    const pages = await Promise.all(
      ['index-0', 'index-1'].map((group) =>
        this.story.metadata.queryIndex(group, 'ListObjectsAt', { ...query, timeMs }),
      ),
    );
    const listed = pages.flatMap(({ entries }) => entries.map(({ key, etag }) => `${key} ${etag}`));
    expect(listed.sort()).toEqual(readable.sort());
  }

  /** No blob is lost or leaked, and no version is there that the model does not have. */
  async checkStorage(): Promise<void> {
    const { story } = this;
    const held = this.versions.filter(({ state }) => state !== 'gone').map(({ blobId }) => blobId);
    expect(await story.referenced(this.blobIds)).toEqual(
      this.blobIds.filter((id) => held.includes(id)),
    );
    const amountOf = (state: string) => {
      const versions = this.versions.filter((each) => each.state === state);
      return { versions: versions.length, bytes: 10 * versions.filter(({ etag }) => etag).length };
    };
    const access = { metadata: story.metadata, view: story.metadata.view };
    const [usage] = await readUsage(access, [BUCKET], story.nowMs);
    expect(usage).toMatchObject({ ...amountOf('exists'), kept: amountOf('kept') });
  }
}

it.each(SEEDS)(
  'V-26, V-30: reads at a time and rewinds show what the model had; seed %i',
  async (seed) => {
    const story = await RewindStory.begin(seed % 2 === 0 ? 'enabled' : 'unversioned', seed);
    for (const group of ['index-0', 'index-1'])
      await story.metadata.index(group, 'StartMeter', { bucketId: BUCKET.bucketId });
    const model = new Model(story);
    model.windowDays = seed % 4 === 0 ? 0 : 2;
    await story.setWindow(model.windowDays);
    for (let step = 0; step < STEPS; step += 1) {
      await model.step();
      await model.checkStorage();
    }
    for (const [timeMs, picture] of model.pictures) await model.checkReads(timeMs, picture);
  },
);
