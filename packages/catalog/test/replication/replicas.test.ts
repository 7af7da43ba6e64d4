import { seededRandom } from '@azimuth/common';
import { decodeReplicaHeader, encodeReplicaHeader } from '@azimuth/records';
import type {
  IndexCommands,
  ReplicaOrigin,
  SentHead,
  SessionResponse,
  VersionHead,
  VersioningState,
} from '@azimuth/records';

import { encodeVersionId } from '../../src/index-group/versions/version-id';
import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../index-fixture';

const KEY = 'a';
const EVERYTHING = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 1000 };

/** One key of a versioned bucket in one region. */
class Region {
  readonly driver: IndexDriver;
  readonly name: string;
  versioning: VersioningState = 'enabled';

  private constructor(driver: IndexDriver, name: string) {
    this.driver = driver;
    this.name = name;
  }

  static async open(name: string): Promise<Region> {
    return new Region(await IndexDriver.open(), name);
  }

  put(
    text: string,
    replica?: ReplicaOrigin,
    replication?: VersionHead['replication'],
  ): Promise<SessionResponse> {
    const draft = { ...draftOf(KEY, text.length, text), replica, replication };
    const at = { bucketId: BUCKET_ID, key: KEY, versioning: this.versioning };
    const args = { ...at, precondition: null, draft, data: inlineData(text) };
    return this.driver.run('CommitVersion', args);
  }

  delete(versionId: string | null = null, replica?: ReplicaOrigin): Promise<SessionResponse> {
    const at = { bucketId: BUCKET_ID, key: KEY, versioning: this.versioning, versionId };
    const args = { ...at, owner: 'me', precondition: null, marker: { replica } };
    return this.driver.run('DeleteVersion', args);
  }

  /** Stores a copy of a version of another region. */
  receive(head: SentHead, region: string): Promise<SessionResponse> {
    const { replica } = decodeReplicaHeader(encodeReplicaHeader(head, region))!;
    return head.isDeleteMarker ? this.delete(null, replica) : this.put(head.etag, replica);
  }

  async heads(): Promise<VersionHead[]> {
    const { entries } = await this.driver.query('ListVersions', EVERYTHING);
    const heads = [];
    for (const { versionId } of entries) {
      const at = { bucketId: BUCKET_ID, key: KEY, versionId, withBody: false };
      heads.push((await this.driver.query('GetVersion', at))!.head);
    }
    return heads;
  }

  async versions(): Promise<readonly (readonly [string, string, number])[]> {
    return (await this.heads()).map((head) => [head.versionId, head.etag, head.lastModifiedMs]);
  }
}

describe('replicas of versions', () => {
  it('keeps the latest recovery point of each region with the bucket', async () => {
    const [source, target] = [await Region.open('one'), await Region.open('two')];
    for (const [region, completeMs, revokedMs] of [
      ['one', 20, 7],
      ['one', 10, 0],
      ['three', 5, 0],
    ] as const) {
      await source.put('text');
      const sent = { ...(await source.heads())[0]!, completeMs, revokedMs };
      await target.receive(sent, region);
    }
    expect(JSON.stringify(await target.heads())).not.toMatch(/completeMs|revokedMs/);
    await target.put('own');
    const points = await target.driver.query('GetRecoveryPoints', { bucketId: BUCKET_ID });
    expect(points).toEqual([
      ['one', 20, 7],
      ['three', 5, 0],
    ]);
  });

  it('P5: late, repeated and mixed up copies end in the order of the source', async () => {
    const random = seededRandom(20_261_221);
    const chance = (count: number): number => random.bytes(1)[0]! % count;
    for (let round = 0; round < 20; round += 1) {
      const source = await Region.open('one');
      for (let write = 0; write < 12; write += 1) {
        // Many writes have the same time as the one before.
        if (chance(3) === 0) source.driver.nowMs += chance(50);
        await (chance(4) === 0 ? source.delete() : source.put(`text ${String(write)}`));
      }
      const heads = await source.heads();
      const copy = await Region.open('two');
      copy.driver.nowMs = source.driver.nowMs;
      const sent = [...heads, ...heads.slice(0, 5)].map((head) => ({ head, at: chance(256) }));
      for (const { head } of sent.sort((a, b) => a.at - b.at)) {
        expect(await copy.receive(head, 'one')).toMatchObject({ ok: true });
      }
      expect(await copy.versions()).toEqual(await source.versions());
      expect((await copy.heads()).every(({ replica }) => replica?.region === 'one')).toBe(true);
    }
  });

  it('R-19: a repeated copy changes nothing', async () => {
    const source = await Region.open('one');
    await source.put('text');
    const [head] = await source.heads();
    const copy = await Region.open('two');
    const first = await copy.receive(head!, 'one');
    expect(await copy.receive(head!, 'one')).toEqual(first);
    expect(await copy.driver.query('CountVersions', { bucketId: BUCKET_ID })).toBe(1);
  });

  it('what is written here after a copy is newer than the copy, also with a slow clock', async () => {
    const source = await Region.open('one');
    await source.put('copied');
    const [head] = await source.heads();
    const copy = await Region.open('two');
    copy.driver.nowMs -= 60_000;
    await copy.receive(head!, 'one');
    await copy.put('written here');
    await copy.delete();
    copy.versioning = 'suspended';
    await copy.put('without an id');
    const etags = (await copy.heads()).map(({ etag }) => etag);
    expect(etags).toEqual(['without an id', '', 'written here', 'copied']);
  });

  it('a copy goes below what was written here later', async () => {
    const source = await Region.open('one');
    await source.put('old');
    const [head] = await source.heads();
    const copy = await Region.open('two');
    copy.driver.nowMs += 1;
    await copy.put('new');
    await copy.receive(head!, 'one');
    expect((await copy.heads()).map(({ etag }) => etag)).toEqual(['new', 'old']);
  });

  it('O3: versions that two regions write at the same time get the same order in both', async () => {
    const one = await Region.open('one');
    const two = await Region.open('two');
    await two.delete('null');
    await one.put('1');
    await two.put('2');
    const [fromOne] = await one.heads();
    const [fromTwo] = await two.heads();
    expect(fromOne!.sequence).toBe(fromTwo!.sequence);
    for (let copies = 0; copies < 2; copies += 1) {
      await one.receive(fromTwo!, 'two');
      await two.receive(fromOne!, 'one');
    }
    expect(await one.versions()).toEqual(await two.versions());
    expect(await one.versions()).toHaveLength(2);
  });

  it('R-17: of two versions with the id null, the last one stays in both regions', async () => {
    const one = await Region.open('one');
    const two = await Region.open('two');
    two.driver.nowMs += 1;
    for (const region of [one, two]) {
      region.versioning = 'suspended';
      await region.put(region.name);
      region.versioning = 'enabled';
      region.driver.nowMs += 1;
      await region.put('newer');
    }
    const [, ofOne] = await one.heads();
    const [, ofTwo] = await two.heads();
    await one.receive(ofTwo!, 'two');
    await two.receive(ofOne!, 'one');
    for (const region of [one, two]) {
      expect((await region.heads()).map(({ etag }) => etag)).toEqual(['newer', 'two']);
      await region.delete('null');
      expect((await region.heads()).map(({ etag }) => etag)).toEqual(['newer']);
    }
  });

  it('R-12: a response about a copy counts once, and only for the state that was copied', async () => {
    const region = await Region.open('one');
    const pending = { copy: { rule: 'r', status: 'PENDING' as const } };
    await region.put('text', undefined, pending);
    const update = async (change: Partial<IndexCommands['UpdateVersion']['args']>) => {
      const at = { bucketId: BUCKET_ID, key: KEY, versionId: null };
      expect(await region.driver.run('UpdateVersion', { ...at, ...change })).toMatchObject({
        ok: true,
      });
      const [head] = await region.heads();
      return head!.replication!['copy']!.status;
    };
    const response = (status: 'COMPLETED' | 'FAILED', changedMs: number) =>
      update({ replication: { states: { copy: { rule: 'r', status } }, changedMs } });
    expect(await update({ tags: { a: '1' }, change: 'one' })).toBe('PENDING');
    const { timeMs } = (await region.heads())[0]!.changed!;
    expect(await response('COMPLETED', 0)).toBe('PENDING');
    expect(await response('COMPLETED', timeMs)).toBe('COMPLETED');
    expect(await response('FAILED', timeMs)).toBe('COMPLETED');
    expect(await update({ tags: { a: '2' }, change: 'one' })).toBe('PENDING');
    expect(await update({ tags: {}, change: { timeMs, region: 'late' } })).toBe('PENDING');
    expect((await region.heads())[0]!.tags).toEqual({ a: '2' });
  });

  it('R-24: the last ids of copies outlast changes and requests, also of late responses', async () => {
    const region = await Region.open('one');
    await region.put('text', undefined, { copy: { rule: 'r', status: 'PENDING' } });
    const at = { bucketId: BUCKET_ID, key: KEY, versionId: null };
    const record = (status: 'COMPLETED' | 'PENDING', copyIds: readonly string[]) =>
      region.driver.run('UpdateVersion', {
        ...at,
        replication: { states: { copy: { rule: 'r', status, copyIds } }, changedMs: 0 },
      });
    await record('COMPLETED', ['a']);
    await record('PENDING', []);
    await region.driver.run('UpdateVersion', { ...at, tags: { a: '1' }, change: 'one' });
    expect((await region.heads())[0]!.replication!['copy']!.copyIds).toEqual(['a']);
    for (const id of 'bcdefghai') await record('COMPLETED', [id]);
    const expected = { rule: 'r', status: 'PENDING', copyIds: 'cdefghai'.split('') };
    expect((await region.heads())[0]!.replication).toEqual({ copy: expected });
  });

  it('a copy can be deleted, and its neighbours stay linked', async () => {
    const source = await Region.open('one');
    for (const text of ['1', '2', '3']) {
      source.driver.nowMs += 1;
      await source.put(text);
    }
    const [newest, middle, oldest] = await source.heads();
    const copy = await Region.open('two');
    copy.driver.nowMs = source.driver.nowMs;
    for (const head of [newest, oldest, middle]) await copy.receive(head!, 'one');
    await copy.delete(middle!.versionId);
    expect((await copy.heads()).map(({ etag }) => etag)).toEqual(['3', '1']);
    await copy.delete(newest!.versionId);
    expect((await copy.heads()).map(({ etag }) => etag)).toEqual(['1']);
  });

  it('V-15: a list goes on after a version that was copied, kept or removed', async () => {
    const copy = await Region.open('two');
    await copy.put('0');
    const source = await Region.open('one');
    for (const text of ['1', '2', '3']) {
      source.driver.nowMs += 1;
      await source.put(text);
    }
    copy.driver.nowMs = source.driver.nowMs;
    for (const head of await source.heads()) await copy.receive(head, 'one');
    const heads = await copy.heads();
    const after = async (position: number): Promise<string[]> => {
      const { versionId } = heads[position]!;
      const start = { key: KEY, versionId, isPrefix: false };
      const page = await copy.driver.query('ListVersions', { ...EVERYTHING, after: start });
      return page.entries.map(({ etag }) => etag);
    };
    expect([await after(0), await after(2), await after(3)]).toEqual([['2', '1', '0'], ['0'], []]);
    await copy.delete(heads[1]!.versionId);
    expect(await after(1)).toEqual(['1', '0']);
  });

  it.each([
    ['an unknown id', 'no-id-of-ours', 'enabled'],
    ['an id from before 2001', encodeVersionId(1, 1), 'enabled'],
    ['an id from the future', encodeVersionId(4e12, 1), 'enabled'],
    ['a bucket without versioning', encodeVersionId(1.7e12, 1), 'suspended'],
  ] as const)('refuses a copy with %s', async (_, versionId, versioning) => {
    const copy = await Region.open('two');
    copy.versioning = versioning;
    const replica = { region: 'one', versionId, sequence: 1, lastModifiedMs: 1 };
    expect(await copy.put('text', replica)).toMatchObject({ code: 'PRECONDITION_FAILED' });
    expect(await copy.delete(null, replica)).toMatchObject({ code: 'PRECONDITION_FAILED' });
    expect(await copy.heads()).toEqual([]);
  });
});
