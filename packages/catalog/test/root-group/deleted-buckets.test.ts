import { DEFAULT_WINDOW, METADATA_CHARGES_SINCE, RECOVERY_WINDOW } from '@azimuth/records';

import { newBucket, openCluster } from '../root-fixture';
import type { RootDriver } from '../root-fixture';

const NEEDED = { 'bucket-keys': '1', 'object-lock': '2', 'public-access-block': '3', quota: '4' };
const LARGE = { ...NEEDED, policy: 'p'.repeat(20_000), 'metrics/a': 'm'.repeat(94_000) };
const FULL = { detail: { isShared: true } };
let root: RootDriver;

const at = (n: number) => ({ name: `bucket-${n}`, bucketId: String(n).padStart(32, '0') });
const create = (n: number, configurations: object = LARGE, owner = 'me') =>
  root.run('CreateBucket', newBucket({ ...at(n), configurations, owner }));
const deleted = (n: number) => root.machine.commands.state.get('deleted', at(n).bucketId);
const upgrade = () => root.run('RaiseApplyVersion', { applyVersion: METADATA_CHARGES_SINCE });

async function remove(n: number, isEmpty?: true): Promise<void> {
  root.nowMs += 1;
  await root.run('MarkBucketDeleting', { ...at(n), isDeleting: true });
  await root.run('RemoveBucket', { ...at(n), mark: root.machine.lastApplied(), isEmpty });
}

beforeEach(async () => {
  root = await openCluster();
  const name = `${RECOVERY_WINDOW}/${DEFAULT_WINDOW}`;
  await root.run('SetDocument', { name, document: '14', expected: null });
  for (let n = 0; n < 55; n += 1) await create(n);
});

it('55 deleted buckets block neither a new bucket nor a policy, from the upgrade on', async () => {
  for (let n = 0; n < 55; n += 1) await remove(n);
  expect(await create(55)).toMatchObject(FULL);
  await upgrade();
  expect(await create(55)).toMatchObject({ ok: true });
  const policy = { ...at(55), configuration: 'policy', document: 'p'.repeat(60_000) };
  expect(await root.run('SetBucketConfiguration', policy)).toMatchObject({ ok: true });
  expect([0, 1, 2].map((n) => deleted(n)!.isStripped)).toEqual([true, true, undefined]);
  const denial = expect.stringContaining('Deny') as string;
  expect(deleted(0)!.configurations).toEqual({ ...NEEDED, policy: denial });
});

it('D1: only empty buckets without a window of their own are forgotten, and those go first', async () => {
  await upgrade();
  await root.run('SetRecoveryWindow', { ...at(1), days: 30 });
  await remove(0);
  for (const n of [1, 2]) await remove(n, true);
  await create(55);
  expect([deleted(0)!.configurations, deleted(2)]).toEqual([LARGE, null]);
  for (const n of [56, 57, 58]) await create(n);
  expect([deleted(0), deleted(1)]).toMatchObject([{ isStripped: true }, { windowDays: 30 }]);
});

it('D3: a refused command reclaims nothing, and no account reclaims from another', async () => {
  await upgrade();
  await create(99, LARGE, 'other');
  for (const n of [99, 0]) await remove(n, true);
  expect(await create(55, { cors: 'c'.repeat(200_000) })).toMatchObject(FULL);
  expect([deleted(0), deleted(99)]).not.toContain(null);
});

it('an empty deleted bucket gives up its place among the 10,000', async () => {
  await upgrade();
  root.machine.commands.state.quotas.count(
    { account: 'me', amounts: [['buckets', 10_000 - 55]] },
    1,
  );
  await remove(0);
  await remove(1, true);
  expect([await create(55, {}), await create(56, {})]).toMatchObject([{ ok: true }, FULL]);
});
