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

/** Null deletes the key. */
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

  it('after a retry, and shows PENDING while the old version is on top', async () => {
    await story.setRule(true);
    story.fault = () => 'refused';
    await write('old');
    story.fault = () => 'none';
    await write('new');
    await story.request('FAILED');
    story.fault = () => 'lost-answer';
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
