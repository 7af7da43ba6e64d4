import { indexGroupsOf, scanVersions } from '@azimuth/cluster-client';
import { seededRandom, StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { compareKeys } from '@azimuth/records';
import type { BucketUsage } from '@azimuth/records';

import { BUCKET, runTimeSlices, ScanStory } from './scan-story';

const KEYS = ['a', 'a/b', 'b', 'c', 'é', '\uffee', '\u{1f600}'];

async function usageOf(story: ScanStory): Promise<Partial<BucketUsage>> {
  const scan = await story.scan('usage');
  expect(scan?.finishedMs).not.toBeNull();
  return scan!.result as BucketUsage;
}

describe('a scan of the versions of a bucket', () => {
  /** Changes a random version, and removes the versions that it touches from `untouched`. */
  async function change(story: ScanStory, random: Random, untouched: Set<string>): Promise<void> {
    const key = KEYS[random.below(KEYS.length)]!;
    const [victim] = [...untouched].filter((id) => id.startsWith(`${key} `));
    const dice = random.below(4);
    if (dice === 0) await story.delete(key, null);
    if (dice === 1) await story.put(key);
    if (dice === 2) {
      await story.put(key, 'suspended');
      untouched.delete(`${key} null`);
    }
    if (dice === 3 && victim !== undefined) {
      await story.delete(key, victim.split(' ')[1]!);
      untouched.delete(victim);
    }
  }

  it.each(Array.from({ length: 12 }, (_, seed) => seed))(
    'W1, W2: has every version that stays, in order, while others come and go (seed %d)',
    async (seed) => {
      const random = seededRandom(seed);
      const story = await ScanStory.begin();
      const untouched = new Set<string>();
      for (let count = 0; count < 40; count += 1) {
        const key = KEYS[random.below(KEYS.length)]!;
        const versioning = random.below(5) === 0 ? 'suspended' : 'enabled';
        untouched.add(`${key} ${await story.put(key, versioning)}`);
      }
      story.beforePage = () => change(story, random, untouched);
      const seen = new Set<string>();
      let afterKey: string | null = null;
      let isAtEnd = false;
      while (!isAtEnd) {
        isAtEnd = true;
        const keys: string[] = [];
        const { metadata, view } = story.context();
        const position = {
          indexGroups: indexGroupsOf(view.map()),
          bucketId: BUCKET.bucketId,
          afterKey,
        };
        const pages = scanVersions(position, (group, query) =>
          metadata.queryIndex(group, 'ListVersions', query),
        );
        for await (const page of pages) {
          for (const { key, versionId } of page.versions) {
            seen.add(`${key} ${versionId}`);
            if (keys.at(-1) !== key) keys.push(key);
          }
          if (page.isKeyComplete) afterKey = keys.at(-1)!;
          // Simulate a curator crash here, with another curator resuming the scan.
          isAtEnd = random.below(page.isKeyComplete ? 3 : 30) > 0;
          if (!isAtEnd) break;
        }
        expect(keys).toEqual([...new Set(keys)].sort(compareKeys));
      }
      expect([...untouched].filter((id) => !seen.has(id))).toEqual([]);
    },
  );

  it('counts every version once, over many time slices and curators that die', async () => {
    const story = await ScanStory.begin();
    for (let count = 0; count < 100; count += 1) await story.put(`k${count % 60}`);
    await story.delete('k0', null);
    await story.begin('usage');
    const random = seededRandom(1);
    story.beforePage = () => {
      const isDead = random.below(8) === 0;
      return isDead ? Promise.reject(new StoreError('UNAVAILABLE')) : story.endTimeSlice();
    };
    const positions = new Set<string | null>();
    while ((await story.scan('usage'))?.finishedMs === null) {
      await runTimeSlices(story.context());
      positions.add((await story.scan('usage'))!.afterKey);
    }
    expect(positions.size).toBeGreaterThan(2);
    expect(await usageOf(story)).toMatchObject({
      objects: 59,
      olderVersions: 41,
      deleteMarkers: 1,
    });
  });

  it('ignores the progress of a curator that lost the lease', async () => {
    const story = await ScanStory.begin();
    for (const key of KEYS) await story.put(key);
    await story.begin('usage');
    story.beforePage = async () => {
      story.beforePage = () => Promise.resolve();
      await runTimeSlices(story.context());
      await story.put('new');
    };
    await runTimeSlices(story.context());
    expect(await usageOf(story)).toMatchObject({ objects: KEYS.length });
  });

  it('ends with its bucket, also in the middle of a time slice', async () => {
    const story = await ScanStory.begin();
    await story.begin('usage');
    story.beforePage = async () => {
      const bucket = { name: BUCKET.bucket, bucketId: BUCKET.bucketId };
      const { mark } = await story.metadata.root('MarkBucketDeleting', {
        ...bucket,
        isDeleting: true,
      });
      await story.metadata.root('RemoveBucket', { ...bucket, mark });
      story.beforePage = () => Promise.resolve();
    };
    await runTimeSlices(story.context());
    expect(await story.scan('usage')).toBeNull();
  });

  it('W3: continues when other index groups have the keys', async () => {
    const story = await ScanStory.begin(3);
    const later = await ScanStory.begin(5);
    for (let count = 0; count < 50; count += 1) {
      await story.put(`k${count}`);
      await later.put(`k${count}`);
    }
    await story.begin('usage');
    let current = story;
    const context = story.context(() => current);
    story.beforePage = () => story.endTimeSlice();
    await runTimeSlices(context);
    const { afterKey } = (await story.scan('usage'))!;
    expect(afterKey).not.toBeNull();
    story.beforePage = () => {
      current = later;
      story.beforePage = () => Promise.resolve();
      // This is how an index group that has split responds to its old name.
      return Promise.reject(new StoreError('WRONG_GROUP'));
    };
    await runTimeSlices(context);
    expect((await story.scan('usage'))!.afterKey).toBe(afterKey);
    await runTimeSlices(context);
    expect(await usageOf(story)).toMatchObject({ objects: 50 });
  });
});
