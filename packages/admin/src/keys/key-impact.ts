import { keyIdOfCiphertext } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { required } from '@azimuth/common';
import { bucketKeysOf, isLocked } from '@azimuth/s3-protocol';

import { versionPages } from '../buckets/bucket-records';
import type { Call } from '../operation';

/**
 * Scans all object versions, and counts those that cannot be read without this KMS key. The key
 * cannot be deleted while one of them is under Object Lock (E-12).
 */
export async function keyImpact(call: Call, { keyId, arn }: KeyRecord) {
  const { view, clock, signal } = call;
  const nowMs = clock.wallMs();
  const impacts = [];
  for (const bucket of [...view.buckets()]) {
    const impact = { bucket: bucket.name, versions: 0, bytes: 0, lockedVersions: 0 };
    const isWrappedByKey = bucketKeysOf(bucket).map(
      ({ sealed }) => keyIdOfCiphertext(Buffer.from(sealed, 'base64')) === keyId,
    );
    for await (const { versions } of versionPages(call, bucket)) {
      signal.throwIfAborted();
      for (const head of versions.map((version) => required(version.head, 'head'))) {
        const { keyArn, bucketKey = -1 } = head.encryption ?? {};
        if (keyArn !== arn && isWrappedByKey[bucketKey] !== true) continue;
        impact.versions += 1;
        impact.bytes += head.sizeBytes;
        impact.lockedVersions += Number(isLocked(head, nowMs));
      }
    }
    if (impact.versions > 0) impacts.push(impact);
  }
  return impacts;
}
