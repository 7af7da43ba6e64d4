import { bucketKeysOf, isLocked } from '@azimuth/bucket-rules';
import { indexGroupsOf } from '@azimuth/clients';
import { required } from '@azimuth/common';
import { keyIdOfCiphertext } from '@azimuth/encryption';
import type { KeyRecord } from '@azimuth/encryption';

import { versionPages } from '../buckets/bucket-records';
import type { Call } from '../operation';

/** The data of one bucket that nobody can read without a key. */
export interface KeyImpact {
  readonly bucket: string;
  versions: number;
  bytes: number;
  /** While there is one, the keyring keeps the key (E-12). */
  lockedVersions: number;
}

/** Reads the heads of all versions in the cluster, and counts those that need the key. */
export async function keyImpact(
  { metadata, view, clock, signal }: Call,
  { keyId, arn }: KeyRecord,
): Promise<KeyImpact[]> {
  const nowMs = clock.wallMs();
  const impacts: KeyImpact[] = [];
  for (const bucket of [...view.buckets()]) {
    const impact = { bucket: bucket.name, versions: 0, bytes: 0, lockedVersions: 0 };
    const isSealedByKey = bucketKeysOf(bucket).map(
      ({ sealed }) => keyIdOfCiphertext(Buffer.from(sealed, 'base64')) === keyId,
    );
    for await (const { versions } of versionPages(metadata, indexGroupsOf(view.map()), bucket)) {
      signal.throwIfAborted();
      for (const head of versions.map((version) => required(version.head, 'head'))) {
        const { keyArn, bucketKey = -1 } = head.encryption ?? {};
        if (keyArn !== arn && isSealedByKey[bucketKey] !== true) continue;
        impact.versions += 1;
        impact.bytes += head.sizeBytes;
        impact.lockedVersions += Number(isLocked(head, nowMs));
      }
    }
    if (impact.versions > 0) impacts.push(impact);
  }
  return impacts;
}
