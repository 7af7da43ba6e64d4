import { silentLogger } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';
import type { LifecycleRule } from '@azimuth/s3-protocol';

import type { CuratorContext } from '../../../packages/curator/src/curator-context';
import { LifecyclePasses } from '../../../packages/curator/src/lifecycle/lifecycle-passes';
import { settleRestores } from '../../../packages/curator/src/lifecycle/settle-restores';
import { FakeCluster } from '../../../packages/curator/test/fake-cluster';
import { BUCKET, Harness } from '../../../packages/gateway/test/s3/harness';

const GROUP = 'index-0';

/** S3 operations and a curator on shared metadata. The clock starts on 2 January at 03:04 UTC. */
export class LifecycleStory {
  readonly s3: Harness;
  readonly curator: CuratorContext;
  readonly warnings: unknown[] = [];
  #passes: LifecyclePasses | undefined;

  private constructor(s3: Harness) {
    this.s3 = s3;
    const { metadata, view, dataPath, keys, clock } = s3.context;
    const logger = { ...silentLogger, warn: (...line: unknown[]) => this.warnings.push(line) };
    const leaderNowMs = (): number => clock.wallMs();
    this.curator = {
      ...new FakeCluster([]).context(),
      keys,
      metadata,
      view,
      dataPath,
      logger,
      leaderNowMs,
      trustedNowMs: leaderNowMs,
    };
  }

  static async begin(): Promise<LifecycleStory> {
    const story = new LifecycleStory(await Harness.create(1));
    await story.s3.bucket();
    const { bucketId } = await story.bucket();
    await story.s3.metadata.index(GROUP, 'SetEventConsumer', {
      bucketId,
      consumer: 'test',
      isActive: true,
    });
    return story;
  }

  async bucket(): Promise<BucketRecord> {
    return (await this.s3.metadata.view.bucket(BUCKET))!;
  }

  async configure(configuration: string, value: unknown): Promise<void> {
    const { name, bucketId } = await this.bucket();
    await this.s3.metadata.root('SetBucketConfiguration', {
      name,
      bucketId,
      configuration,
      document: JSON.stringify(value),
    });
  }

  setRules(
    parts: readonly Partial<LifecycleRule>[],
    minimumSize = 'all_storage_classes_128K',
  ): Promise<void> {
    const plain = { isEnabled: true, form: 'Filter', filter: {}, current: [], noncurrent: [] };
    const rules = parts.map((rule, index) => ({ id: `rule-${index}`, ...plain, ...rule }));
    return this.configure('lifecycle', { rules, minimumSize });
  }

  /** Lets time pass and the curator work. Returns `KEY CLASS` of each version, in listing order. */
  async after(days: number): Promise<readonly string[]> {
    this.s3.clock.advance(Math.round(days * DAY_MS));
    await settleRestores(this.curator);
    this.#passes ??= new LifecyclePasses(this.curator.metrics);
    for (const turn of this.#passes.due(this.curator)) await turn.run(this.curator.signal);
    const { bucketId } = await this.bucket();
    const query = {
      bucketId,
      prefix: '',
      delimiter: '',
      after: null,
      limit: 1_000,
      withHeads: true,
    };
    const { entries } = await this.s3.metadata.queryIndex(GROUP, 'ListVersions', query);
    return entries.map(
      ({ key, isDeleteMarker, storageClass, head }) =>
        `${key} ${isDeleteMarker ? 'marker' : (head?.accessTier ?? storageClass)}`,
    );
  }

  async events(): Promise<readonly string[]> {
    const { bucketId } = await this.bucket();
    const events = await this.s3.metadata.queryIndex(GROUP, 'ReadEvents', {
      bucketId,
      position: 0,
      limit: 1_000,
    });
    return events.map(({ event, cause }) => (cause === undefined ? event : `${event} by ${cause}`));
  }
}
