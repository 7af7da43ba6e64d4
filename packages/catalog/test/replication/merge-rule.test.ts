import { seededRandom } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';

import { addressOf } from '../../src/index-group/index-state';
import { OUTAGE_MS_MAX } from '../../src/index-group/versions/deleted-replicas';
import { draftOf } from '../index-fixture';
import { ReplicatingRegion } from '../replicating-region';

/** Regression cases for the merge rule, some from the random histories of `two-way.test.ts`. */
const KEY = 'a';
const random = seededRandom(1);

const NAMES = ['one', 'two', 'three'];

function open(name: string, bits = NAMES.indexOf(name)): Promise<ReplicatingRegion> {
  const bucketId = bits.toString(16).padStart(8, '0').padEnd(32, '0');
  const others = NAMES.filter((other) => other !== name);
  return ReplicatingRegion.open({ name, bucketId, others });
}

let one: ReplicatingRegion;
let two: ReplicatingRegion;
let three: ReplicatingRegion;

beforeEach(async () => {
  [one, two, three] = [await open('one'), await open('two'), await open('three')];
});

async function current(region: ReplicatingRegion): Promise<VersionHead> {
  return (await region.head(KEY, null))!;
}

async function etags(region: ReplicatingRegion): Promise<readonly string[]> {
  return (await region.heads()).map(({ etag }) => etag);
}

function copy(head: VersionHead, from: ReplicatingRegion, to: ReplicatingRegion): Promise<void> {
  return to.receive(head, from.name, random);
}

describe('what is deleted by its id', () => {
  it('does not come back with a repeated copy, within the longest outage', async () => {
    await one.put(KEY, 'text');
    const head = await current(one);
    await copy(head, one, two);
    await two.delete(KEY, head.versionId);
    two.driver.nowMs += OUTAGE_MS_MAX;
    await copy(head, one, two);
    expect(await etags(two)).toEqual([]);
    // The deletion is forgotten with the next command after its time.
    two.driver.nowMs += 1;
    await copy(head, one, two);
    expect(await etags(two)).toEqual(['text']);
  });

  it('does not arrive later, when somebody deletes it everywhere at once', async () => {
    await one.put(KEY, 'text');
    const head = await current(one);
    for (const region of [one, two]) await region.delete(KEY, head.versionId);
    await copy(head, one, two);
    expect(await etags(two)).toEqual([]);
  });

  it('covers markers too: an object that was restored stays restored', async () => {
    await one.put(KEY, 'text');
    await copy(await current(one), one, two);
    await one.delete(KEY);
    const marker = await current(one);
    await copy(marker, one, two);
    await two.delete(KEY, marker.versionId);
    await copy(marker, one, two);
    expect(await etags(two)).toEqual(['text']);
  });

  it('is older than what is written next, also where nobody deleted it', async () => {
    // The clock of the region is a minute ahead, and is then set back.
    one.driver.nowMs += 60_000;
    await one.put(KEY, 'deleted');
    const deleted = await current(one);
    await copy(deleted, one, two);
    await two.delete(KEY, deleted.versionId);
    await two.put(KEY, 'new');
    await copy(await current(two), two, one);
    expect(await etags(one)).toEqual(['new', 'deleted']);
  });

  it('leaves no record when the replica is older than the longest outage', async () => {
    await one.put(KEY, 'text');
    const head = await current(one);
    await copy(head, one, two);
    two.driver.nowMs += OUTAGE_MS_MAX;
    await two.delete(KEY, head.versionId);
    const { deletedReplicas } = two.driver.machine.commands.state;
    const replica = { ...head, region: 'one' };
    expect(deletedReplicas.has(addressOf({ bucketId: two.bucketId, key: KEY }), replica)).toBe(
      false,
    );
  });
});

describe('tags and ACL', () => {
  it('V-23: come with a repeated copy, whose sender does not know that the first one arrived', async () => {
    await one.put(KEY, 'text');
    await copy(await current(one), one, two);
    await one.change(await current(one), { tags: { colour: 'red' } });
    const { key, etag, sizeBytes, tags, changed, versionId, sequence, lastModifiedMs } =
      await current(one);
    const replica = { region: 'one', versionId, sequence, lastModifiedMs };
    await two.putInParts({ ...draftOf(key, sizeBytes, etag), tags, changed: changed!, replica });
    expect((await current(two)).tags).toEqual({ colour: 'red' });
  });

  it('R-9: changed on a replica reach a region that got the version with the old tags', async () => {
    await one.put(KEY, 'text');
    const old = await current(one);
    await copy(old, one, two);
    await two.change(await current(two), { tags: { colour: 'red' } });
    // The third region does not have the version yet.
    await copy(await current(two), two, three);
    await copy(old, one, three);
    await one.acknowledge(old, 'three');
    await copy(await current(two), two, one);
    const changed = await current(one);
    expect(changed.replication!['three']!.status).toBe('PENDING');
    await copy(changed, one, three);
    expect((await current(three)).tags).toEqual({ colour: 'red' });
  });
});

describe('changes of the same moment', () => {
  it('R-12: the response about one of them says nothing about the copy of the other', async () => {
    await one.put(KEY, 'text');
    await copy(await current(one), one, two);
    await one.change(await current(one), { tags: { colour: 'red' } });
    await two.change(await current(two), { tags: { colour: 'blue' } });
    const red = await current(one);
    await copy(await current(two), two, one);
    await one.acknowledge(red, 'three');
    const { tags, changed, replication } = await current(one);
    expect(changed!.timeMs).toBe(red.changed!.timeMs);
    expect([tags, replication!['three']!.status]).toEqual([{ colour: 'blue' }, 'PENDING']);
  });
});

describe('versions of the same moment', () => {
  it('O3: three regions whose buckets have equal bits end with the same order', async () => {
    const regions = [await open('one', 9), await open('two', 9), await open('three', 9)];
    for (const region of regions) await region.put(KEY, region.name);
    const heads = await Promise.all(regions.map(current));
    for (const [position, region] of regions.entries()) {
      // Each region gets the copies in another order.
      for (const turn of [1, 2, 3]) {
        const from = (position * 2 + turn) % 3;
        if (from !== position) await copy(heads[from]!, regions[from]!, region);
      }
    }
    const expected = await etags(regions[0]!);
    expect(expected).toHaveLength(3);
    for (const region of regions) expect(await etags(region)).toEqual(expected);
  });

  it('never replace each other when they have the same id', async () => {
    await one.put(KEY, 'text');
    const head = await current(one);
    await copy(head, one, two);
    await expect(copy({ ...head, etag: 'more' }, one, two)).rejects.toThrow('has its id');
  });
});
