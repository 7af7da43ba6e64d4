import { isAcceptedAt, SPACE_LEVELS } from '../src/cluster/space-levels';

const command = (name: string, args: unknown): Parameters<typeof isAcceptedAt>[1] => ({
  version: 1,
  name,
  commandId: '0'.repeat(32),
  issuedMs: 0,
  args,
});

describe('commands of metadata nodes that are low on disk space', () => {
  it.each([
    ['CommitVersion', {}, 'ample'],
    ['CommitPart', {}, 'ample'],
    ['CreateBucket', {}, 'ample'],
    // Parts that are already stored may still become an object.
    ['CompleteUpload', {}, 'short'],
    ['DeleteVersion', { versioning: 'enabled', versionId: null }, 'short'],
    // These commands free space, or keep the cluster running.
    ['DeleteVersion', { versioning: 'enabled', versionId: 'v' }, 'scarce'],
    ['DeleteVersion', { versioning: 'unversioned', versionId: null }, 'scarce'],
    ['AbortUpload', {}, 'scarce'],
    ['AcknowledgeOutbox', {}, 'scarce'],
    ['RemoveBucket', {}, 'scarce'],
    ['SetBucketConfiguration', { document: null }, 'scarce'],
    ['SetBucketConfiguration', { document: '{}' }, 'short'],
    ['AcquireLease', {}, 'scarce'],
    ['SetNodeState', {}, 'scarce'],
  ] as const)('%s %j is taken down to: %s', (name, args, least) => {
    const taken = SPACE_LEVELS.filter((level) => isAcceptedAt(level, command(name, args)));
    expect(taken).toEqual(SPACE_LEVELS.slice(0, SPACE_LEVELS.indexOf(least) + 1));
  });
});
