import { invalidArgument, lookUp, decryptText, required } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import {
  replicationOf,
  replicationTargetsOf,
  S3Session,
  targetSecretPurpose,
} from '@azimuth/s3-protocol';
import type { S3Call } from '@azimuth/s3-protocol';

import { versionPages } from '../buckets/bucket-records';
import type { ViewedCluster } from '../buckets/bucket-records';
import type { ClusterAccess } from '../cluster-access';
import { compareContents, compareVersions } from './compare-versions';
import type { VersionVerdict } from './compare-versions';
import { listedVersions, plainStore, remoteVersions } from './remote-versions';

const IDLE_TIMEOUT_MS = 30_000;

/**
 * Compares all versions of a bucket with their copies at one replication destination.
 *
 * @throws StoreError INVALID_ARGUMENT when the destination has no endpoint configured, or no root
 *   key decrypts its credentials; the errors of the metadata client and of `remoteVersions`
 */
export async function* verifyCopies(
  cluster: ViewedCluster & Pick<ClusterAccess, 'network' | 'clock' | 'rootKey'>,
  bucket: BucketRecord,
  destination: string,
): AsyncGenerator<VersionVerdict> {
  const { view, clock, rootKey } = cluster;
  const target = lookUp(replicationTargetsOf(bucket), destination);
  if (target === undefined) {
    const hint = 'see `azimuth replication target list`';
    throw invalidArgument(`bucket ${bucket.name} has no target for ${destination}`, hint);
  }
  if (rootKey === null) {
    throw invalidArgument(
      'the admin settings have no root key, which decrypts the secret key of the target',
      'add `rootKey` with the value that the gateways have',
    );
  }
  const purpose = targetSecretPurpose(bucket.bucketId, destination);
  const endpoint = {
    url: target.endpoint,
    region: target.region,
    accessKey: target.accessKey,
    secretKey: decryptText(rootKey, purpose, target.sealedSecretKey),
  };
  const session = new S3Session(endpoint, cluster, { idleTimeoutMs: IDLE_TIMEOUT_MS });
  try {
    const remote = { bucket: destination, send: (call: S3Call) => session.send(call), clock };
    const here = versionsHere(cluster, bucket);
    const rules = replicationOf(bucket)?.rules ?? [];
    const sides = { region: view.map().settings.region, destination, rules };
    yield* target.kind === 'azimuth'
      ? compareVersions(here, remoteVersions(remote), sides)
      : compareContents(here, listedVersions(remote), sides, plainStore(remote));
  } finally {
    session.close();
  }
}

export function destinationsOf(bucket: BucketRecord): readonly string[] {
  const rules = replicationOf(bucket)?.rules ?? [];
  return [...new Set(rules.map(({ destination }) => destination.bucket))];
}

async function* versionsHere(cluster: ViewedCluster, bucket: BucketRecord) {
  for await (const { versions } of versionPages(cluster, bucket))
    for (const { head } of versions) yield required(head, 'head');
}
