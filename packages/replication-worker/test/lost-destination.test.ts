import {
  PutObjectCommand,
  PutObjectLegalHoldCommand,
  PutObjectLockConfigurationCommand,
} from '@aws-sdk/client-s3';

import { BUCKET } from './destination/region';
import { PlainTarget } from './plain-target';

let story: PlainTarget;

afterEach(() => story.close());

describe('azimuth replication verify --repair', () => {
  it.each(['azimuth', 's3'] as const)('fills a lost destination of kind %s', async (kind) => {
    story = await PlainTarget.start(kind);
    await story.put('before the rule', 'text');
    await story.setRule(true);
    for (const key of ['a b+', 'c']) for (const body of ['old', 'new']) await story.put(key, body);
    await story.remove('c');
    await story.drain();
    await story.loseDestination();
    await story.put('a b+', 'newest');
    await story.drain();
    expect((await story.repair()).filter((verdict) => verdict === 'missing')).toHaveLength(5);
    await story.drain();
    expect(new Set(await story.repair())).toEqual(new Set(['equal', 'not-requested']));
    expect(await story.step()).toBe(false);
    const keys = ['a b+', 'c', 'before the rule'];
    expect(await Promise.all(keys.map((key) => story.read(key)))).toEqual(['newest', null, null]);
  });

  it('R-27: fills an Azimuth region whose versions were deleted by their ids', async () => {
    story = await PlainTarget.start('azimuth');
    await story.setRule(true);
    for (const body of ['old', 'new']) await story.put('k', body);
    await story.remove('k');
    await story.here.putInParts('large');
    await story.drain();
    for (const copy of await story.heads(story.there)) await story.loseCopy(copy);
    expect(await story.repair()).toEqual(['missing', 'missing', 'missing', 'missing']);
    // A repair copy stays marked as one across failures and attribute changes.
    story.fault = () => 'refused';
    await story.drain();
    story.fault = () => 'none';
    await story.tag((await story.heads())[1]!, 'changed');
    await story.request('FAILED');
    await story.drain();
    expect(await story.repair()).toEqual(['equal', 'equal', 'equal', 'equal']);
  });

  it.each([
    ['the same bytes', 'old', false],
    ['the same size, in a store with ETags of its own', 'new', true],
  ])('finds the loss of a copy over one with %s', async (_name, body, hasOwnEtags) => {
    story = await PlainTarget.start();
    if (hasOwnEtags) await story.encryptThere();
    await story.setRule(true);
    await story.put('k', 'old');
    await story.put('k', body, { Metadata: { age: 'new' } });
    await story.drain();
    await story.loseCopy((await story.heads(story.there))[0]!);
    expect(await story.repair()).toEqual(['missing', 'equal']);
    await story.drain();
    expect(await story.repair()).toEqual(['equal', 'equal']);
    expect((await story.there.version('k')).head.userMetadata).toMatchObject({ age: 'new' });
  });

  it.each(['azimuth', 's3'] as const)(
    'tells when a destination of kind %s serves a key that has changed here without a copy',
    async (kind) => {
      story = await PlainTarget.start(kind);
      await story.setRule(true, { copiesDeleteMarkers: false });
      for (const key of ['archived', 'deleted']) await story.put(key, 'old');
      await story.put('archived', 'new', { StorageClass: 'GLACIER' });
      await story.remove('deleted');
      await story.drain();
      const verdicts = [...(await story.repair())].sort();
      expect(verdicts).toEqual(['equal', 'equal', 'hidden-here', 'outdated']);
    },
  );

  it('O-25: fixes the lock of a copy in a plain S3 store', async () => {
    story = await PlainTarget.start();
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled' } as const;
    const enable = new PutObjectLockConfigurationCommand({
      Bucket: BUCKET,
      ObjectLockConfiguration,
    });
    for (const { s3 } of [story.here, story.there]) await s3.send(enable);
    await story.setRule(true);
    await story.put('k', 'text', { ObjectLockLegalHoldStatus: 'ON' });
    await story.drain();
    const release = { Bucket: BUCKET, Key: 'k', LegalHold: { Status: 'OFF' } } as const;
    await story.there.s3.send(new PutObjectLegalHoldCommand(release));
    expect(await story.repair()).toEqual(['different']);
    await story.drain();
    expect(await story.repair()).toEqual(['equal']);
  });

  it('R-26: a copy that got the id null during a suspension is sent again', async () => {
    story = await PlainTarget.start();
    await story.setRule(true);
    await story.there.setVersioning('Suspended');
    await story.put('k', 'text');
    await expect(story.step()).rejects.toThrow('DstBucketUnversioned');
    await story.there.setVersioning('Enabled');
    story.restartWorker();
    await story.drain();
    expect(await story.repair()).toEqual(['equal']);
  });

  it('R-24: puts the newest version on top again', async () => {
    story = await PlainTarget.start();
    await story.setRule(true);
    for (const body of ['old', 'new']) await story.put('k', body);
    await story.drain();
    await story.there.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key: 'k', Body: 'old' }));
    expect(await story.repair()).toEqual(['different', 'equal']);
    await story.drain();
    expect(await story.read('k')).toBe('new');
  });
});
