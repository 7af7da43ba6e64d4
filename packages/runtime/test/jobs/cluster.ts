import { seededRandom } from '@azimuth/common';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

/** The real root state machine, on a clock that the test moves. */
export async function openCluster() {
  const clock = new VirtualClock();
  const settings = {
    clusterId: 'c',
    region: 'r',
    zones: ['a', 'b', 'c'],
    erasureProfile: { k: 4, m: 2 },
    replicaProfile: { k: 1, m: 2 },
    inlineBytesMax: 8192,
    replicaBytesMax: 131_072,
    blockBytes: 65_536,
    indexGroups: 1,
  };
  const metadata = await MemoryMetadataClient.create({ clock, random: seededRandom(1), settings });
  const createBucket = (name: string) =>
    metadata.root('CreateBucket', {
      name,
      bucketId: Buffer.from(name.padEnd(16)).toString('hex'),
      owner: 'me',
      versioning: 'unversioned',
      configurations: {},
    });
  return { clock, metadata, view: metadata.view, createBucket };
}
