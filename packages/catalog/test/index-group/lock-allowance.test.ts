import { DAY_MS } from '@azimuth/s3-protocol';

import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../index-fixture';

const AT = { bucketId: BUCKET_ID, key: 'k' };
const ACTOR = {
  name: 'me',
  bypassesGovernance: false,
  allowance: { account: 'a', entriesPerDay: 1 },
};
const EVENT_HOLD = {
  retention: {
    mode: 'GOVERNANCE',
    untilMs: 0,
    eventHold: { isOn: true, unit: 'Days', count: 1, changedMs: 1 },
  },
};
const LEGAL_HOLD = { legalHold: { here: 1 } };

/** Uses up the allowance of the day with a locked version. Returns a way to change its lock. */
async function spent(lock: object) {
  const index = await IndexDriver.open();
  const run = (name: string, args: object) => index.run(name, { ...AT, ...args, actor: ACTOR });
  const draft = { ...draftOf('k', 1, 'e'), ...lock };
  await run('CommitVersion', {
    versioning: 'enabled',
    draft,
    data: inlineData('x'),
    precondition: null,
  });
  const change = async (args: object): Promise<string> =>
    JSON.stringify(await run('UpdateVersion', { versionId: null, change: 'here', ...args }));
  return { index, change };
}

it.each([
  ['a legal hold', LEGAL_HOLD, { isHeld: false }],
  ['an event hold', EVENT_HOLD, { releasesEventHold: true }],
])('T5: beyond its allowance, an account can release %s', async (_, lock, release) => {
  const { change } = await spent(lock);
  expect(await change(release)).toContain('"result"');
});

it.each([
  ['place a hold', EVENT_HOLD, { isHeld: true }],
  ['swap a legal hold for an event hold', LEGAL_HOLD, { isHeld: false, ...EVENT_HOLD }],
  ['swap an event hold for a legal hold', EVENT_HOLD, { isHeld: true, releasesEventHold: true }],
])('T5: beyond its allowance, an account can %s only on the next day', async (_, lock, args) => {
  const { index, change } = await spent(lock);
  expect(await change(args)).toContain('changes of locks in a day');
  index.nowMs += DAY_MS;
  expect(await change(args)).toContain('"result"');
});
