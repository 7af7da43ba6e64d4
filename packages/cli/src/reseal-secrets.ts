import { replicationTargetsOf, targetSecretPurpose } from '@azimuth/bucket-rules';
import type { DocumentAccess } from '@azimuth/clients';
import { openSealedText, sealText, systemClock } from '@azimuth/common';
import type { Keyring } from '@azimuth/encryption';
import { targetPurpose, Targets } from '@azimuth/notifications';

import type { ClusterAccess } from './cluster-access';

/** Seals every secret in the metadata with the first root key. Returns their number. */
export async function resealSecrets(
  cluster: DocumentAccess & Pick<ClusterAccess, 'view'>,
  keyring: Keyring,
  rootKey: Buffer,
): Promise<number> {
  const reseal = (purpose: string, sealed: string): string =>
    sealText(rootKey, purpose, openSealedText(rootKey, purpose, sealed));
  let count = 0;
  for (const keyId of keyring.keys.all().keys()) {
    await keyring.keys.update(keyId, (key) => key && keyring.resealed(key));
    count += 1;
  }
  const { records } = new Targets({ ...cluster, clock: systemClock });
  for (const name of records.all().keys()) {
    await records.update(
      name,
      (target) => target && { ...target, sealedUrl: reseal(targetPurpose(name), target.sealedUrl) },
    );
    count += 1;
  }
  for (const bucket of [...cluster.view.buckets()]) {
    const { name, bucketId } = bucket;
    const configuration = 'replication-targets';
    const expected = bucket.configurations[configuration];
    if (expected === undefined) continue;
    const targets = Object.entries(replicationTargetsOf(bucket)).map(([destination, target]) => [
      destination,
      {
        ...target,
        sealedSecretKey: reseal(targetSecretPurpose(bucketId, destination), target.sealedSecretKey),
      },
    ]);
    await cluster.metadata.root('SetBucketConfiguration', {
      name,
      bucketId,
      configuration,
      expected,
      document: JSON.stringify(Object.fromEntries(targets)),
    });
    count += targets.length;
  }
  return count;
}
