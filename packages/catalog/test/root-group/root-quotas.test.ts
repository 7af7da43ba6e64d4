import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { queryRoot } from '../../src/root-group/root-queries';
import { BUCKET_ID } from '../index-fixture';
import { newBucket, openCluster, RootDriver } from '../root-fixture';

const [HOSTILE, HONEST] = ['111111111111', '222222222222'];
const OK = { ok: true };
const FULL = { code: 'INVALID_ARGUMENT', detail: { isShared: true } };

type Add = (driver: RootDriver, account: string, name: string, size: number) => Promise<unknown>;

const addDocument = (driver: RootDriver, account: string | undefined, name: string, size: number) =>
  driver.run('SetDocument', { name, document: 'x'.repeat(size), expected: null, account });
const addBucket: Add = (driver, owner, name, size) =>
  driver.run('CreateBucket', newBucket({ name, owner, configurations: { a: 'x'.repeat(size) } }));
const addKey: Add = (driver, accountId, name, size) =>
  driver.run('CommitIdentities', {
    expectedRevision: driver.machine.counters.identityRevision,
    changes: [{ kind: 'oidc-provider', name, record: { accountId, url: 'x'.repeat(size) } }],
  });

async function open(store?: MemoryKeyValueStore): Promise<RootDriver> {
  const driver = await openCluster(store);
  return driver;
}

/** Adds ever smaller records until not even a small one fits. */
async function fill(driver: RootDriver, add: Add): Promise<void> {
  let count = 0;
  for (let size = 128 * 1024; size >= 1; size /= 2)
    while (((await add(driver, HOSTILE, `n${count}`, size)) as typeof OK).ok) count += 1;
}

it.each([
  ['documents', addDocument],
  ['configurations', addBucket],
  ['identities', addKey],
])('an account that is full of %s leaves space, also after a restart', async (_kind, add) => {
  const store = new MemoryKeyValueStore();
  await fill(await open(store), add);
  const driver = await RootDriver.open(store);
  expect(await add(driver, HOSTILE, 'one-more', 100)).toMatchObject(FULL);
  expect(await add(driver, HONEST, 'other', 100_000)).toMatchObject(OK);
});

it('Reseal keeps what an account has changed meanwhile, and overtakes its older plans', async () => {
  const driver = await open();
  const [from, to] = ['o'.repeat(40), 'n'.repeat(40)];
  const record = { accountId: HOSTILE, sealedSecretKey: from, status: 'Inactive' };
  const plan = () => ({
    expectedRevision: driver.machine.counters.identityRevision,
    changes: [{ kind: 'access-key', name: 'K', record }],
  });
  await driver.run('CommitIdentities', plan());
  await driver.run('SetDocument', { name: 'key', document: `new ${from}`, expected: null });
  const older = plan();
  const secrets = [
    { kind: 'identity', name: 'access-key/K', from, to },
    { kind: 'identity', name: 'access-key/gone', from, to },
    { kind: 'document', name: 'key', from, to },
  ];
  expect(await driver.run('Reseal', { secrets })).toMatchObject(OK);
  const { state } = driver.machine.commands;
  expect(state.get('identity', 'access-key/K')?.record).toEqual({ ...record, sealedSecretKey: to });
  expect(state.get('document', 'key')?.[1]).toBe(`new ${to}`);
  expect(await driver.run('CommitIdentities', older)).toMatchObject({
    code: 'PRECONDITION_FAILED',
  });
});

it('an account may have 10,000 buckets, and a removed one frees space', async () => {
  const driver = await open();
  for (let n = 0; n < 10_000; n += 1) await addBucket(driver, HOSTILE, `n${n}`, 0);
  expect(await addBucket(driver, HOSTILE, 'one-more', 0)).toMatchObject(FULL);
  expect(await addBucket(driver, HONEST, 'other', 0)).toMatchObject(OK);
  const at = { name: 'n9999', bucketId: BUCKET_ID };
  await driver.run('MarkBucketDeleting', { ...at, isDeleting: true });
  await driver.run('RemoveBucket', { ...at, mark: driver.machine.lastApplied() });
  expect(await addBucket(driver, HOSTILE, 'one-more', 0)).toMatchObject(OK);
});

it.each(['quota', 'replication-targets', 'bucket-keys', 'inventory-run/i'])(
  'the owner cannot crowd %s out of its bucket',
  async (configuration) => {
    const driver = await open();
    const configurations = Object.fromEntries(
      Array.from({ length: 4_000 }, (_, n) => [`a${n}`, '']),
    );
    await driver.run('CreateBucket', newBucket({ owner: HOSTILE, configurations }));
    await fill(driver, addBucket);
    const change = {
      name: 'photos',
      bucketId: BUCKET_ID,
      configuration,
      document: 'x'.repeat(500),
    };
    expect(await driver.run('SetBucketConfiguration', change)).toMatchObject(OK);
  },
);

it('the system can change the document of a full account, and it stays with that account', async () => {
  const driver = await open();
  await addDocument(driver, HOSTILE, 'key', 1);
  await fill(driver, addDocument);
  const change = { name: 'key', document: 'x'.repeat(100), expected: 'x' };
  expect(await driver.run('SetDocument', { ...change, account: HOSTILE })).toMatchObject(FULL);
  expect(await driver.run('SetDocument', change)).toMatchObject(OK);
  expect(await addDocument(driver, undefined, 'quota', 100)).toMatchObject(OK);
  expect(driver.machine.commands.state.get('document', 'key')?.[2]).toBe(HOSTILE);
});

it('the scans of one account do not hide those of another', async () => {
  const driver = await open();
  for (const name of ['a1', 'a2', 'a3', 'b1']) {
    const bucketId = name.repeat(16);
    await driver.run('CreateBucket', newBucket({ name, bucketId, owner: name.charAt(0) }));
    await driver.run('BeginBucketScan', { bucket: name, bucketId, purpose: 'usage' });
  }
  const scans = queryRoot(driver.machine.commands.state, 'ListBucketScans', { limit: 2 });
  expect(scans.map(({ bucket }) => bucket)).toEqual(['a1', 'a2', 'b1']);
});
