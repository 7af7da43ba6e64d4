import type { MetadataClient } from '../src/metadata/metadata-client';

export const SETTINGS = {
  clusterId: 'test',
  region: 'eu',
  zones: ['z1'],
  erasureProfile: { k: 1, m: 0 },
  replicaProfile: { k: 1, m: 0 },
  inlineBytesMax: 8_192,
  replicaBytesMax: 8_192,
  blockBytes: 4_096,
};

/** Writes one byte to a key. */
export async function commit(
  metadata: MetadataClient,
  group: string,
  { bucketId, key }: { readonly bucketId: string; readonly key: string },
): Promise<void> {
  const draft = {
    key,
    sizeBytes: 1,
    etag: 'e',
    storageClass: 'STANDARD',
    owner: 'me',
    headers: {},
    userMetadata: {},
    checksum: null,
    tags: {},
    acl: null,
  };
  const data = { inline: Buffer.from('x'), blobs: [], missing: [] };
  const args = { bucketId, key, versioning: 'unversioned', draft, data } as const;
  await metadata.index(group, 'CommitVersion', { ...args, precondition: null });
}
