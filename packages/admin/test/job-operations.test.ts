import { callOperation } from '../src/operations';
import { makeCluster } from './memory-cluster';

it('a pause lasts until it is resumed, or its time is over', async () => {
  const { cluster, clock } = await makeCluster();
  const paused = async (): Promise<string[]> =>
    (await callOperation(cluster, 'ListJobs', {})).jobs.flatMap(({ name, pausedUntilMs }) =>
      pausedUntilMs === null ? [] : name,
    );
  for (const name of ['repair', 'garbage']) await callOperation(cluster, 'PauseJob', { name });
  await callOperation(cluster, 'ResumeJob', { name: 'garbage' });
  expect(await paused()).toEqual(['repair']);
  await clock.runUntil(3_600_000);
  expect(await paused()).toEqual([]);
});

it.each([{ name: 'audit-trail' }, { name: 'repair', minutes: 1e6 }])(
  'refuses to pause %j',
  async (input) => {
    const { cluster, commands } = await makeCluster();
    await expect(callOperation(cluster, 'PauseJob', input)).rejects.toThrow('wrong input');
    expect(commands).toEqual([]);
  },
);

it('asks for no backup while backups are paused', async () => {
  const { cluster } = await makeCluster();
  await callOperation(cluster, 'PauseJob', { name: 'backup' });
  await expect(callOperation(cluster, 'CreateBackup', {})).rejects.toThrow('backups are paused');
});
