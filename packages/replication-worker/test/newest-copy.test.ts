import { S3Session } from '@azimuth/s3-protocol';

import { BUCKET } from './destination/region';
import { PlainTarget } from './plain-target';

let story: PlainTarget;

beforeEach(async () => {
  story = await PlainTarget.start();
});

afterEach(() => story.close());

async function statuses(): Promise<readonly (string | undefined)[]> {
  return (await story.heads()).map(({ replication }) => replication?.[BUCKET]?.status);
}

/** Writes one version per body. A null body deletes the key. */
async function write(...bodies: readonly (string | null)[]): Promise<void> {
  for (const body of bodies) await (body === null ? story.remove('k') : story.put('k', body));
  await story.drain();
}

describe('R-24: a plain S3 target keeps the newest version on top', () => {
  it.each([
    [['old'], ['new'], 3],
    [['old'], [null], 3],
    [['old', null], ['new'], 4],
    [['1', '2', '3', '4', '5', '6'], ['7', 'new'], 9],
  ])('after a backfill of %j below %j', async (before, after, versions) => {
    await write(...before);
    await story.setRule(true);
    await write(...after);
    await story.request();
    await story.drain();
    expect(await story.read('k')).toBe(after.at(-1));
    expect(new Set(await statuses())).toEqual(new Set(['COMPLETED']));
    expect(await story.heads(story.there)).toHaveLength(versions);
  });

  it('and so takes no late copy from below an archive', async () => {
    await write('1', '2');
    await story.put('k', 'new', { StorageClass: 'GLACIER' });
    await story.setRule(true);
    await story.request();
    await story.drain();
    expect([await story.read('k'), await statuses()]).toEqual([
      null,
      [undefined, 'FAILED', 'FAILED'],
    ]);
    await write('newest');
    await story.request('FAILED');
    await story.drain();
    expect(await story.read('k')).toBe('newest');
    expect(await statuses()).not.toContain('FAILED');
  });

  it('after a retry, and shows PENDING while the old version is on top', async () => {
    await story.setRule(true);
    story.fault = () => 'refused';
    await write('old');
    story.fault = () => 'none';
    await write('new');
    await story.request('FAILED');
    story.fault = () => 'lost-response';
    await story.step();
    expect([await story.read('k'), await statuses()]).toEqual(['old', ['PENDING', 'PENDING']]);
    story.restartWorker();
    await story.drain();
    expect(await story.read('k')).toBe('new');
    expect(await story.heads(story.there)).toHaveLength(3);
  });

  it.each(['deleted', 'refused'])('when the version that should cover is %s', async (fate) => {
    await write('old');
    await story.setRule(true);
    await write('new');
    await story.request();
    await story.put('k', 'newest');
    await story.step();
    const { versionId } = (await story.heads())[0]!;
    if (fate === 'deleted') await story.remove('k', versionId);
    story.fault = (head) => (head.versionId === versionId ? 'refused' : 'none');
    await story.drain();
    expect(await story.read('k')).toBe('new');
  });
});

describe('a change reaches the copy in a plain S3 target, and makes no other', () => {
  const tagsThere = async () => (await story.heads(story.there)).map(({ tags }) => tags['tag']);

  it.each([
    ['that has an ETag of its own', true, {}],
    ['that has no space for the name of its source', false, { a: 'x'.repeat(2_029) }],
  ])('%s', async (_name, hasOwnEtags, Metadata) => {
    if (hasOwnEtags) await story.encryptThere();
    await story.setRule(true);
    for (const body of ['old', 'new']) await story.put('k', body, { Metadata });
    await story.drain();
    for (const [index, head] of (await story.heads()).entries()) await story.tag(head, `${index}`);
    await story.drain();
    expect(await tagsThere()).toEqual(['0', '1']);
  });

  it('with the same number of requests, however many versions are alike', async () => {
    await story.setRule(true);
    const requestsOfChange = async (): Promise<number> => {
      await write(...Array.from({ length: 12 }, () => 'same'));
      await story.tag((await story.heads()).at(-1)!, 'changed');
      const send = jest.spyOn(S3Session.prototype, 'send');
      await story.drain();
      const { length } = send.mock.calls;
      send.mockRestore();
      return length;
    };
    expect(await requestsOfChange()).toBe(await requestsOfChange());
    expect(await tagsThere()).toEqual([...Array.from({ length: 23 }), 'changed']);
  });
});
