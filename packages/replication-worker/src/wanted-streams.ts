import { lookUp } from '@azimuth/common';
import { indexSlotOfKey } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { replicationOf, replicationTargetsOf } from '@azimuth/s3-protocol';
import type { ReplicationTarget } from '@azimuth/s3-protocol';

import type { StreamSource } from './replication-stream';

export interface WantedStream {
  /** The stream's id: `BUCKETID/DESTINATION`. */
  readonly id: string;
  /** A hash of `id`, from 0 to 255, that spreads replication streams over the workers. */
  readonly hash: number;
  readonly source: StreamSource;
  /** The destination's endpoint and credentials; null when none are set. */
  readonly target: ReplicationTarget | null;
  /** The bucket's replication and target configuration. A change restarts the stream. */
  readonly documents: string;
}

const computed = new WeakMap<BucketRecord, readonly WantedStream[]>();

/** Returns the `ReplicationStream`s that a bucket needs: one per destination in its rules. */
export function wantedStreams(record: BucketRecord): readonly WantedStream[] {
  if (record.configurations['replication'] === undefined) return [];
  const known = computed.get(record);
  if (known !== undefined) return known;
  const { name: bucket, bucketId, owner, configurations } = record;
  const rules = replicationOf(record)?.rules ?? [];
  const targets = replicationTargetsOf(record);
  const documents = `${configurations['replication']}\n${configurations['replication-targets'] ?? ''}`;
  const destinations = new Set(rules.map(({ destination }) => destination.bucket));
  const streams = [...destinations].map((name) => ({
    id: `${bucketId}/${name}`,
    hash: indexSlotOfKey(bucketId, name),
    source: { bucket, bucketId, owner, name, rules },
    target: lookUp(targets, name) ?? null,
    documents,
  }));
  computed.set(record, streams);
  return streams;
}
