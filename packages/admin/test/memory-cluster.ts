import { ObjectKeys, RootKey } from '@azimuth/cluster-client';
import { seededRandom, systemFiles, systemNetwork, systemRandom } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { MemoryMetadataClient, TEST_ROOT_KEY, VirtualClock } from '@azimuth/testkit';

import type { ClusterAccess } from '../src/cluster-access';

export const BUCKET_ID = 'b'.repeat(32);

/** A cluster without disks, as an operator sees it. */
export function accessTo(metadata: MemoryMetadataClient, clock: Clock): ClusterAccess {
  const { view } = metadata;
  return {
    network: systemNetwork,
    metadata: Object.assign(metadata, { follow: () => undefined }) as never,
    storage: {} as never,
    view,
    clock,
    random: systemRandom,
    metadataPeers: [{ nodeId: 'memory', zone: 'a', host: 'memory', port: 1 }],
    rootKey: TEST_ROOT_KEY,
    region: 'east',
    serverFaults: () => [],
    map: () => Promise.resolve(view.map()),
    close: () => Promise.resolve(),
  };
}

/** The metadata of a cluster with the bucket `photos`, its object `cat`, and one key. */
export async function makeCluster() {
  const [clock, profile] = [new VirtualClock(), { k: 1, m: 0 }];
  /** The names of the commands that were committed. */
  const commands: string[] = [];
  const metadata = await MemoryMetadataClient.create({
    clock,
    random: seededRandom(1),
    onApplied: ({ command }) => commands.push(command.name),
    settings: {
      clusterId: 'c'.repeat(32),
      region: 'east',
      zones: ['a', 'b'],
      erasureProfile: profile,
      replicaProfile: profile,
      inlineBytesMax: 8192,
      replicaBytesMax: 131_072,
      blockBytes: 65_536,
      indexGroups: 1,
      applyVersion: 28,
    },
  });
  const { view } = metadata;
  const cluster = accessTo(metadata, clock);
  const bucket = { bucketId: BUCKET_ID, versioning: 'enabled' } as const;
  await metadata.root('CreateBucket', {
    ...bucket,
    name: 'photos',
    owner: 'me',
    configurations: {},
  });
  const attributes = { headers: {}, userMetadata: {}, tags: {}, acl: null, checksum: null };
  const draft = { key: 'cat', sizeBytes: 3, etag: 'e', storageClass: 'STANDARD', owner: 'me' };
  await metadata.index('index-0', 'CommitVersion', {
    ...bucket,
    key: 'cat',
    precondition: null,
    draft: { ...draft, ...attributes },
    data: { inline: Buffer.from('cat'), blobs: [], missing: [] },
  });
  const rootKey = new RootKey(cluster, TEST_ROOT_KEY);
  await rootKey.change(() => ({ needed: rootKey.held }));
  const { kms } = new ObjectKeys(
    { rootKey: TEST_ROOT_KEY },
    { files: systemFiles, network: systemNetwork, metadata, view, clock },
  );
  const { keyId } = await kms.keyring.s3Key();
  commands.length = 0;
  return { cluster, clock, commands, keyId };
}
