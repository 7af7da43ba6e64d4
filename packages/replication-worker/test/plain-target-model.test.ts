import {
  PutObjectLegalHoldCommand,
  PutObjectLockConfigurationCommand,
  PutObjectRetentionCommand,
} from '@aws-sdk/client-s3';
import { hasCode, seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';
import { coversRetention, isHeld, isLocked, lifecycleStamp } from '@azimuth/s3-protocol';

import { BUCKET } from './destination/region';
import type { Region } from './destination/region';
import { PlainTarget } from './plain-target';
import type { Fault } from './plain-target';

const KEYS = ['k', 'k2'];
const FAULTS: readonly Fault[] = ['none', 'none', 'none', 'refused', 'busy', 'lost-response'];
const STEPS = 70;
const SEEDS = Number(process.env['SEEDS'] ?? 6);

async function enableLock({ s3 }: Region): Promise<void> {
  const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled' } as const;
  await s3.send(new PutObjectLockConfigurationCommand({ Bucket: BUCKET, ObjectLockConfiguration }));
}

const statusOf = ({ replication }: VersionHead) => replication?.[BUCKET]?.status;
/** All versions have the same bytes. Their metadata names them on both sides. */
const contentOf = (head?: VersionHead) =>
  head?.isDeleteMarker === true ? 'marker' : head?.userMetadata['step'];

/** A random interleaving of clients, an operator, lifecycle and a replication worker. */
class History {
  readonly #story: PlainTarget;
  readonly #random: Random;
  /** Versions deleted at the source. Their copies stay at the destination. */
  readonly #removed: VersionHead[] = [];
  readonly #hasOwnEtags: boolean;
  #count = 0;
  #isLost = false;

  constructor(story: PlainTarget, random: Random, hasOwnEtags: boolean) {
    this.#story = story;
    this.#random = random;
    this.#hasOwnEtags = hasOwnEtags;
  }

  async prepareDestination(): Promise<void> {
    await enableLock(this.#story.there);
    if (this.#hasOwnEtags) await this.#story.encryptThere();
  }

  async step(): Promise<void> {
    const story = this.#story;
    this.#count += 1;
    const key = this.#pick(KEYS);
    const put = () => story.put(key, 'body', { Metadata: { step: String(this.#count) } });
    const lock = () => this.#withVersion((head) => this.#lock(head));
    const work = async () => {
      for (let steps = this.#random.below(4); steps >= 0; steps -= 1) await story.step();
    };
    await this.#pick<() => unknown>([
      ...[put, put, put, work, work, work, work],
      () => story.remove(key),
      () => story.setRule(this.#random.below(3) > 0),
      () => story.request(),
      () => story.request('FAILED'),
      () => story.restartWorker(),
      ...[lock, lock, lock, lock],
      () => this.#withVersion((head) => this.#delete(head)),
      () => this.#withVersion((head) => this.#expire(head)),
      () => (this.#random.below(4) === 0 ? this.#lose() : this.repair()),
      () => this.#loseCopy(),
      () => this.settle(),
    ])();
  }

  async repair(): Promise<void> {
    await this.#story.repair();
  }

  /** Runs replication until idle, and checks that every COMPLETED status is true. */
  async settle(): Promise<void> {
    await this.#story.drain();
    if (!this.#isLost) await this.expectCopies(this.#removed);
  }

  /** Checks the destination's copies (R-24, O-25). A `removed` version may be current there. */
  async expectCopies(removed: readonly VersionHead[]): Promise<void> {
    const here = await this.#story.heads();
    const there = await this.#story.heads(this.#story.there);
    expect(here.map(statusOf)).not.toContain('PENDING');
    for (const key of KEYS) {
      const newest = here.find((head) => head.key === key && statusOf(head) === 'COMPLETED');
      if (newest === undefined) continue;
      const newer = [...removed, ...here.filter((head) => statusOf(head) === 'FAILED')].filter(
        (head) => head.key === key && head.sequence > newest.sequence,
      );
      const top = there.find((head) => head.key === key);
      expect([newest, ...newer].map(contentOf)).toContain(contentOf(top));
    }
    // A marker that has nothing to hide may be missing.
    const objects = here.filter(({ isDeleteMarker }) => !isDeleteMarker);
    for (const head of objects.filter((each) => statusOf(each) === 'COMPLETED')) {
      const copies = there.filter(
        (copy) => copy.key === head.key && contentOf(copy) === contentOf(head),
      );
      expect(copies).not.toEqual([]);
      for (const copy of copies) {
        expect(coversRetention(copy.retention, head.retention)).toBe(true);
        expect(isHeld(copy)).toBe(isHeld(head));
      }
    }
  }

  async #lose(): Promise<void> {
    await this.#story.loseDestination();
    await this.prepareDestination();
    this.#isLost = true;
  }

  async #loseCopy(): Promise<void> {
    const copies = await this.#story.heads(this.#story.there);
    const unlocked = copies.filter((copy) => !copy.isDeleteMarker && !isLocked(copy, 0));
    if (unlocked.length === 0) return;
    await this.#story.loseCopy(this.#pick(unlocked));
    this.#isLost = true;
  }

  async #lock({ key, versionId, isDeleteMarker, retention }: VersionHead): Promise<void> {
    if (isDeleteMarker) return;
    const { s3 } = this.#story.here;
    const at = { Bucket: BUCKET, Key: key, VersionId: versionId };
    const choice = this.#pick(['ON', 'OFF', 'retention', 'retention'] as const);
    if (choice !== 'retention') {
      await s3.send(new PutObjectLegalHoldCommand({ ...at, LegalHold: { Status: choice } }));
      return;
    }
    const Mode = retention === undefined ? 'GOVERNANCE' : 'COMPLIANCE';
    const Retention = { Mode, RetainUntilDate: new Date(Date.UTC(2099, 0, this.#count)) } as const;
    const change = { ...at, Retention, BypassGovernanceRetention: true };
    await s3.send(new PutObjectRetentionCommand(change));
  }

  async #delete(head: VersionHead): Promise<void> {
    if (isLocked(head, 0)) return;
    await this.#story.remove(head.key, head.versionId);
    this.#removed.push(head);
  }

  /** L-20: the metadata refuses an action on a version whose copy has not arrived. */
  async #expire(head: VersionHead): Promise<void> {
    const { metadata } = this.#story.here.gateway;
    const { bucketId } = (await metadata.view.bucket(BUCKET))!;
    const { key, versionId } = head;
    const kind = this.#pick(['delete', 'add-marker'] as const);
    const place = kind === 'delete' ? 'any' : 'current';
    try {
      await metadata.index('index-0', 'ApplyLifecycle', {
        ...{ bucketId, key, versionId, stamp: lifecycleStamp(head), dueMs: 0, data: null },
        versioning: 'enabled',
        effect: { kind },
        condition: { place },
      });
    } catch (error) {
      if (hasCode(error, 'PRECONDITION_FAILED', 'OBJECT_LOCKED')) return;
      throw error;
    }
    expect(statusOf(head) ?? 'COMPLETED').toBe('COMPLETED');
    if (kind === 'delete') this.#removed.push(head);
  }

  async #withVersion(act: (head: VersionHead) => Promise<void>): Promise<void> {
    const heads = await this.#story.heads();
    if (heads.length > 0) await act(this.#pick(heads));
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }
}

describe('replication to a plain S3 target', () => {
  let story: PlainTarget;

  afterEach(() => story.close());

  it.each(Array.from({ length: SEEDS }, (_, seed) => seed))(
    'ends with the same newest version and the same locks, seed %i',
    async (seed) => {
      story = await PlainTarget.start();
      const random = seededRandom(seed);
      const history = new History(story, random, seed % 3 === 0);
      await Promise.all([enableLock(story.here), history.prepareDestination()]);
      await story.setRule(seed % 2 === 0);
      story.fault = () => FAULTS[random.below(FAULTS.length)]!;
      for (let step = 0; step < STEPS; step += 1) await history.step();
      story.fault = () => 'none';
      await story.setRule(true);
      await story.request();
      await story.request('FAILED');
      await history.settle();
      await history.repair();
      await story.drain();
      await history.expectCopies([]);
      const harmless = ['equal', 'not-requested', 'hidden-here'];
      expect(harmless).toEqual(expect.arrayContaining([...(await story.repair())]));
      const uncopied = (await story.heads()).filter((head) => statusOf(head) !== 'COMPLETED');
      expect(uncopied).toEqual((await story.heads()).filter((head) => head.isByLifecycle));
    },
  );
});
