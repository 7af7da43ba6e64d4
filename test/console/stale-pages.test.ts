/** Tests the console when a page is stale, because the cluster has changed since it loaded. */
import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import type { ResultOf } from '@azimuth/admin';
import { readClusterDocument } from '@azimuth/game-day';
import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';
import type { Browser } from 'playwright-core';

import { openBrowser, Visitor } from './browser';

const Bucket = 'stale';
const CHANGED = 'has changed meanwhile';

let cluster: DevCluster;
let browser: Browser;
let root: Visitor;
let s3: S3;
let iam: IAM;

jest.setTimeout(240_000);

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startDevCluster(), openBrowser()]);
  const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = cluster;
  const settings = { endpoint, region, credentials: { accessKeyId, secretAccessKey } };
  [s3, iam] = [new S3({ ...settings, forcePathStyle: true }), new IAM(settings)];
  await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
  root = await Visitor.arrive(browser, readClusterDocument(cluster.directory).console!);
  await root.signIn(cluster);
});

afterAll(async () => {
  await browser.close();
  await cluster.stop();
});

const policyOf = (days: number, more = {}): string =>
  JSON.stringify({
    Version: '2012-10-17',
    Statement: {
      Effect: 'Deny',
      Action: 's3:GetObject',
      Resource: `arn:aws:s3:::${Bucket}/${days}`,
      ...more,
    },
  });
const setPolicy = (days: number) =>
  s3.putBucketPolicy({ Bucket, Policy: policyOf(days, { Principal: '*' }) });
const setRule = (Days: number) =>
  s3.putBucketLifecycleConfiguration({
    Bucket,
    LifecycleConfiguration: {
      Rules: [{ ID: 'r', Status: 'Enabled', Filter: { Prefix: 'logs/' }, Expiration: { Days } }],
    },
  });
const setLock = (Years: number) =>
  s3.putObjectLockConfiguration({
    Bucket,
    ObjectLockConfiguration: {
      ObjectLockEnabled: 'Enabled',
      Rule: { DefaultRetention: { Mode: 'GOVERNANCE', Years } },
    },
  });
const setEncryption = (count: number) =>
  s3.putBucketEncryption({
    Bucket,
    ServerSideEncryptionConfiguration: {
      Rules: [
        {
          ApplyServerSideEncryptionByDefault: { SSEAlgorithm: count === 1 ? 'aws:kms' : 'AES256' },
        },
      ],
    },
  });
const setQuota = (count: number) =>
  cluster.azimuth('quota', 'set', Bucket, '--versions', `${1_000 * count}`);

describe('a dialog undoes no change that came after it had opened', () => {
  it.each([
    ['Disable', 'Lifecycle', setRule],
    ['Remove', 'Lifecycle', setRule],
    ['Edit the policy', 'Policy', setPolicy],
    ['Remove the policy', 'Policy', setPolicy],
    ['Set Object Lock', 'Object Lock', setLock],
    ['Set encryption', 'Encryption', setEncryption],
    ['Set the quota', 'Quota', setQuota],
  ])('%s in %s', async (button, section, set) => {
    await set(1);
    await root.page.goto(`/buckets/${Bucket}/settings`);
    await root.press(button, root.section(section));
    await set(2);
    await root.submit();
    await root.sees(CHANGED, root.dialog);
  });

  it('Edit the policy of IAM', async () => {
    const { Policy } = await iam.createPolicy({ PolicyName: 'p', PolicyDocument: policyOf(1) });
    const PolicyArn = Policy!.Arn!;
    await root.page.goto(`/policies?arn=${PolicyArn}`);
    await root.press('Edit the policy');
    await iam.createPolicyVersion({ PolicyArn, PolicyDocument: policyOf(2), SetAsDefault: true });
    await root.submit();
    await root.sees(CHANGED, root.dialog);
  });

  it('Delete', async () => {
    const at = { Bucket, Key: 'k' };
    await s3.putObject({ ...at, Body: 'old' });
    await root.page.goto(`/buckets/${Bucket}`);
    await root.page.getByLabel('Select k').check();
    await root.press('Delete');
    await s3.putObject({ ...at, Body: 'newer' });
    await root.submit();
    await root.sees(CHANGED, root.dialog);
    expect((await s3.headObject(at)).ContentLength).toBe(5);
  });
});

it('keeps a default retention in years', async () => {
  await setLock(10);
  await root.page.goto(`/buckets/${Bucket}/settings`);
  await root.change('Set Object Lock');
  const { ObjectLockConfiguration } = await s3.getObjectLockConfiguration({ Bucket });
  expect(ObjectLockConfiguration?.Rule?.DefaultRetention).toEqual({
    Mode: 'GOVERNANCE',
    Years: 10,
  });
});

it.each([
  [`/buckets/${Bucket}/nonsense`, 'There is no such tab.'],
  [`/buckets/${Bucket}?key=k&versionId=wrong`, /Invalid version id/],
  ['/buckets/a%E2%80%AEb', 'aU+202Eb'],
])('says what is wrong with the address %s', async (path, text) => {
  await root.page.goto(path);
  await root.page.getByText(text).filter({ visible: true }).first().waitFor();
  expect(await root.page.title()).not.toContain('\u202e');
});

it('does not offer a change that would be refused', async () => {
  await root.page.goto('/overview?scope=zone&name=b');
  await root.press('Drain');
  await root.sees('This would be refused');
  await root.dialog.locator('[type=submit]:disabled').waitFor();
});

it('shows nothing as up or empty while no leader keeps the map', async () => {
  const { page } = root;
  await page.route(/GetOverview/, async (route) => {
    const { result } = (await (await route.fetch()).json()) as { result: ResultOf<'GetOverview'> };
    const metadata = result.metadata.map((node) => ({ ...node, leads: [] }));
    const storage = result.storage.map((node) => ({
      ...node,
      disks: node.disks.map((disk) => ({ ...disk, usedBytes: null })),
    }));
    await route.fulfill({ json: { result: { ...result, metadata, storage } } });
  });
  await page.goto('/overview');
  await root.sees('unknown', page.getByRole('group', { name: 'Zone a' }));
  await root.sees('Unknown', page.getByRole('group', { name: 'Capacity' }));
  expect(await page.locator(':is(.place, .disk)[data-tone=good]').count()).toBe(0);
  await root.inspect('map-unknown');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

it('fits 60 servers with 12 disks each on one screen, and shows the troubled ones', async () => {
  const { page } = root;
  await page.route(/GetOverview/, async (route) => {
    const { result } = (await (await route.fetch()).json()) as { result: ResultOf<'GetOverview'> };
    const node = result.storage[0]!;
    const storage = Array.from({ length: 60 }, (_node, at) => ({
      ...node,
      nodeId: `server-${at}`,
      zone: 'abc'[at % 3],
      state: at === 4 ? 'down' : 'up',
      disks: Array.from({ length: 12 }, (_disk, slot) => ({
        ...node.disks[0],
        diskId: `${at}-${slot}`,
        state: at === 9 && slot === 3 ? 'lost' : 'online',
        intent: at === 11 && slot === 5 ? 'draining' : null,
      })),
    }));
    await route.fulfill({ json: { result: { ...result, storage } } });
  });
  await page.goto('/overview');
  await root.sees('down', page.getByRole('group', { name: 'Server server-4', exact: true }));
  const lost = page.getByRole('button', { name: 'disk 9-3 · lost' });
  expect(await lost.innerText()).toBe('×');
  const zone = await page.getByRole('group', { name: 'Zone a' }).boundingBox();
  expect(zone!.height).toBeLessThan(page.viewportSize()!.height);
  await root.inspect('map-large');
  await lost.press('Enter');
  await page.waitForURL(/scope=disk&name=9-3/);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

it('tells somebody who is no operator why the game day is closed', async () => {
  await iam.createUser({ UserName: 'guest' });
  const key = (await iam.createAccessKey({ UserName: 'guest' })).AccessKey!;
  const guest = await Visitor.arrive(browser, readClusterDocument(cluster.directory).console!);
  await guest.signIn({ accessKey: key.AccessKeyId!, secretKey: key.SecretAccessKey! });
  await guest.page.goto('/game-day');
  await guest.sees('Only an operator of the cluster may open this view.');
});
