import { replicationOf, replicationTargetsOf, targetSecretPurpose } from '@azimuth/bucket-rules';
import { lookUp, openSealedText, required } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { BucketRecord, VersionHead } from '@azimuth/records';
import { S3Session } from '@azimuth/s3-client';
import type { S3Answer, S3Call } from '@azimuth/s3-client';

import { versionPages } from '../buckets/bucket-records';
import type { WithMetadata } from '../buckets/bucket-records';
import { refusal } from '../cluster-access';
import { compareContents, compareVersions } from './compare-versions';
import type { VersionVerdict } from './compare-versions';
import { hasLockOf, listedVersions, remoteVersions } from './remote-versions';

const SILENT_MS_MAX = 30_000;

export interface IndexedCluster extends WithMetadata {
  readonly indexGroups: readonly string[];
}

export interface ComparedCluster extends IndexedCluster {
  /** Name of this region. */
  readonly region: string;
  readonly rootKey: Buffer | null;
  readonly clock: Clock;
}

/**
 * Compares all versions of a bucket with those of a destination of its rules.
 *
 * @throws StoreError INVALID_ARGUMENT when the destination has no target, or
 *   the root key is missing; the errors of the metadata client and of `remoteVersions`
 */
export async function* verifyCopies(
  cluster: ComparedCluster,
  bucket: BucketRecord,
  destination: string,
): AsyncGenerator<VersionVerdict> {
  const { region, clock, rootKey } = cluster;
  const target = lookUp(replicationTargetsOf(bucket), destination);
  if (target === undefined) {
    const hint = 'see `azimuth replication target list`';
    throw refusal(`bucket ${bucket.name} has no target for ${destination}`, hint);
  }
  if (rootKey === null) {
    throw refusal(
      'the admin settings have no root key, which opens the secret key of the target',
      'add `rootKey` with the value that the gateways have',
    );
  }
  const purpose = targetSecretPurpose(bucket.bucketId, destination);
  const endpoint = {
    url: target.endpoint,
    region: target.region,
    accessKey: target.accessKey,
    secretKey: openSealedText(rootKey, purpose, target.sealedSecretKey),
  };
  const session = new S3Session(endpoint, clock, { silentMsMax: SILENT_MS_MAX });
  try {
    const send = (call: S3Call): Promise<S3Answer> => session.send(call);
    const here = versionsHere(cluster, bucket);
    const rules = replicationOf(bucket)?.rules ?? [];
    const places = { region, destination, rules };
    yield* target.kind === 'azimuth'
      ? compareVersions(here, remoteVersions(destination, send, clock), places)
      : compareContents(here, listedVersions(destination, send, clock), places, (head, copyId) =>
          hasLockOf(head, { bucket: destination, copyId }, send, clock),
        );
  } finally {
    session.close();
  }
}

/** The destination buckets of the rules. */
export function destinationsOf(bucket: BucketRecord): readonly string[] {
  const rules = replicationOf(bucket)?.rules ?? [];
  return [...new Set(rules.map(({ destination }) => destination.bucket))];
}

async function* versionsHere(
  { metadata, indexGroups }: ComparedCluster,
  bucket: BucketRecord,
): AsyncGenerator<VersionHead> {
  for await (const { versions } of versionPages(metadata, indexGroups, bucket))
    for (const { head } of versions) yield required(head, 'head');
}
