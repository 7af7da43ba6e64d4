/** One story on one cluster of three zones, through every view. Later steps use earlier ones. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import { readClusterDocument } from '@azimuth/game-day';
import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';
import type { Browser, Route } from 'playwright-core';

import { CLIENT, startProvider } from '../../packages/console/test/identity-provider';
import { soon } from '../chaos/eventually';
import { openBrowser, Visitor } from './browser';
import type { Keys } from './browser';

const Bucket = 'photos';
const TENANT = {
  accountId: '111122223333',
  accessKey: 'TENANTROOTKEY0001',
  secretKey: 'a secret of the tenant',
};
const SCRIPT = '<img src=x onerror=alert(1)><script>alert(2)</script>';
const SVG = '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(3)"/>';
const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);
const LARGE = randomBytes(17 * 1024 * 1024);

const files = mkdtempSync(join(tmpdir(), 'azimuth-console-'));
let provider: Awaited<ReturnType<typeof startProvider>>;
let cluster: DevCluster;
let browser: Browser;
let url: string;
let root: Visitor;
let s3: S3;

function settingsOf({ accessKey: accessKeyId, secretKey: secretAccessKey }: Keys) {
  const { endpoint, region } = cluster;
  return { endpoint, region, forcePathStyle: true, credentials: { accessKeyId, secretAccessKey } };
}

async function read(Key: string): Promise<Buffer> {
  return Buffer.from(await (await s3.getObject({ Bucket, Key })).Body!.transformToByteArray());
}

async function keys(Prefix: string): Promise<string[]> {
  return (await s3.listObjectsV2({ Bucket, Prefix })).Contents?.map(({ Key }) => Key!) ?? [];
}

const objectPage = (key: string): string => `/buckets/${Bucket}?key=${encodeURIComponent(key)}`;

let hasFailed = false;

/** Declares a test that depends on the earlier ones. After a failure, it would only time out. */
function step(name: string, run: () => Promise<void>): void {
  it(
    name,
    async () => {
      if (hasFailed) throw new Error('an earlier step has failed');
      await run().catch(async (error: unknown) => {
        hasFailed = true;
        const pages = browser.contexts().flatMap((context) => context.pages());
        const texts = await Promise.all(pages.map((page) => page.locator('body').innerText()));
        throw new Error(
          `${String((error as Error).stack)}\nThe pages show: ${JSON.stringify(texts)}`,
        );
      });
    },
    240_000,
  );
}

beforeAll(async () => {
  provider = await startProvider('alice@example.com');
  const { accountId, accessKey, secretKey } = TENANT;
  const identities = join(files, 'identities.json');
  writeFileSync(
    identities,
    JSON.stringify({
      accounts: [
        {
          id: accountId,
          canonicalId: 'a'.repeat(64),
          displayName: 'tenant',
          keys: [{ accessKey, secretKey }],
        },
      ],
    }),
  );
  const { issuer, jwks } = provider;
  const settings = {
    oidcLoopbackHttp: true,
    oidc: [{ issuer, jwks, clientIds: [CLIENT.clientId] }],
    consoleOidc: { issuer, ...CLIENT, roleArn: `arn:aws:iam::${accountId}:role/staff` },
  };
  const overrides = Object.entries(settings).flatMap(([name, value]) => [
    '--config-override',
    `gateway.${name}=${JSON.stringify(value)}`,
  ]);
  [cluster, browser] = await Promise.all([
    startDevCluster({ args: ['--identities', identities, ...overrides] }),
    openBrowser(),
  ]);
  url = readClusterDocument(cluster.directory).console!;
  s3 = new S3(settingsOf(cluster));
  root = await Visitor.arrive(browser, url);
}, 240_000);

afterAll(async () => {
  await browser.close();
  await cluster.stop();
  provider.close();
  rmSync(files, { recursive: true });
});

step('sends a browser from the S3 endpoint to the sign-in, which refuses a wrong key', async () => {
  await root.page.goto(cluster.endpoint);
  await root.sees('Sign in to Azimuth');
  await root.enterKeys({ ...cluster, secretKey: 'wrong' });
  await root.sees('The access key or the secret key is wrong, or has expired.');
  await root.inspect('sign-in');
  await root.signIn(cluster);
  await root.sees('The cluster can survive the loss of any one zone.');
});

step('creates a bucket, and changes each of its settings', async () => {
  const { page } = root;
  await page.getByRole('link', { name: 'Buckets' }).click();
  await root.sees('This account has no bucket yet.');
  await root.press('Create a bucket');
  await root.submit({ Name: 'No Good' });
  await root.sees('Use 3 to 63 small letters');
  await root.inspect('create-bucket');
  await root.submit({ Name: Bucket });
  await page.getByRole('tab', { name: 'Audit' }).click();
  await root.sees('Remedy:');
  await root.inspect('bucket-audit');
  await page.getByRole('tab', { name: 'Settings' }).click();
  await s3.putObject({ Bucket, Key: 'logs/1', Body: 'old' });
  await root.change('Enable versioning');
  await root.change('Set Object Lock');
  await root.change('Set encryption', { 'New objects are encrypted': 'aws:kms' });
  await root.change('Set the quota', { 'Size in GiB': '1.5' });
  await root.change('Set the window', { Days: '14' });
  await root.change('Edit the policy');
  const [lifecycle, replication, notifications] = [
    root.section('Lifecycle'),
    root.section('Replication'),
    root.section('Notifications'),
  ];
  await root.change(
    'Add a rule',
    { Name: 'logs', 'Only keys that begin with': 'logs/', 'Delete objects after days': '30' },
    lifecycle,
  );
  await root.press('Enable', lifecycle);
  await root.sees('logs/1', root.dialog);
  await root.inspect('lifecycle-preview');
  await root.submit();
  await root.change(
    'Add a target',
    { Name: 'hook', URL: `${provider.issuer}/hook` },
    notifications,
  );
  await root.change(
    'Add a rule',
    { Target: 'hook', 'Only keys that begin with': 'never/' },
    notifications,
  );
  await s3.createBucket({ Bucket: 'copy', ObjectLockEnabledForBucket: true });
  const destination = { 'Bucket in the other region': 'copy' };
  const there = {
    'Its S3 endpoint': cluster.endpoint,
    'Its region': cluster.region,
    'Its kind': 's3',
    'Access key': cluster.accessKey,
    'Secret key': cluster.secretKey,
  };
  await root.change('Add a target', { ...destination, ...there }, replication);
  await root.change(
    'Add a rule',
    { ...destination, 'Only keys that begin with': 'never/' },
    replication,
  );
  for (const text of [
    'at most 1.5 GiB',
    'Enabled, no default retention',
    '(SSE-KMS)',
    'arn:aws:s3:::copy',
    's3:GetObject',
  ])
    await root.sees(text);
  await page.evaluate('scrollTo(0, 0)');
  await root.inspect('bucket-settings');
  expect((await s3.getBucketLifecycleConfiguration({ Bucket })).Rules).toMatchObject([
    { Status: 'Enabled', Expiration: { Days: 30 } },
  ]);
  await root.change('Remove', {}, notifications);
  await root.sees('Nobody hears of changes');
  await page.getByRole('tab', { name: 'Audit' }).click();
  await root.sees('The audit finds nothing to fix.');
});

step('uploads files and folders, and asks before it replaces one', async () => {
  const { page } = root;
  mkdirSync(join(files, 'trip/day 1'), { recursive: true });
  writeFileSync(join(files, 'trip/day 1/film.bin'), LARGE);
  writeFileSync(join(files, 'trip/cat.png'), PNG);
  await page.goto(`/buckets/${Bucket}`);
  await page.getByLabel('Folder to upload').setInputFiles(join(files, 'trip'));
  await root.sees('2 of 2 files uploaded');
  const drop = (content: string) =>
    page.evaluate(`{
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File(['${content}'], 'notes.txt', { type: 'text/plain' }));
      document.querySelector('.drop').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    }`);
  await drop('first');
  await page.getByRole('link', { name: 'notes.txt' }).waitFor();
  await drop('second');
  await root.sees('It exists already.');
  await root.inspect('objects');
  await root.change('Replace 1 object');
  await root.sees('1 of 1 file uploaded');
  await root.press('Dismiss');
  expect([
    LARGE.equals(await read('trip/day 1/film.bin')),
    String(await read('notes.txt')),
  ]).toEqual([true, 'second']);
});

step('previews, downloads, shares, tags and locks an object, and draws its shards', async () => {
  const { page } = root;
  await page.goto(objectPage('trip/cat.png'));
  await page.getByRole('img', { name: 'Preview' }).waitFor();
  await page.goto(objectPage('trip/day 1/film.bin'));
  await root.sees('any 4 of these 6 shards are enough');
  await root.inspect('object');
  const [saved] = await Promise.all([page.waitForEvent('download'), root.press('Download')]);
  expect([saved.suggestedFilename(), LARGE.equals(readFileSync(await saved.path()))]).toEqual([
    'film.bin',
    true,
  ]);
  await page.goto(objectPage('notes.txt'));
  await root.sees('second');
  await root.change('Add a tag', { Name: 'team', Value: 'a b' });
  await root.change('Place a legal hold');
  await root.change('Set the retention', { Until: '2099-01-01T00:00' });
  await root.sees('governance until');
  await root.press('Share');
  await root.submit();
  const link = await root.dialog.getByLabel('Link', { exact: true }).inputValue();
  expect([link.startsWith(cluster.endpoint), await (await fetch(link)).text()]).toEqual([
    true,
    'second',
  ]);
  expect(await s3.headObject({ Bucket, Key: 'notes.txt' })).toMatchObject({
    TagCount: 1,
    ObjectLockLegalHoldStatus: 'ON',
  });
});

step('searches, copies, moves, deletes and undeletes', async () => {
  const { page } = root;
  await page.goto(`/buckets/${Bucket}`);
  await page.getByLabel('Search by prefix').fill('tr');
  await page.getByRole('link', { name: 'notes.txt' }).waitFor({ state: 'detached' });
  await page.getByLabel('Select trip/').check();
  await root.press('Move');
  await root.submit({ 'To the folder': 'trip/inner' });
  await root.sees('The destination overlaps with the source.');
  await root.submit({ 'To the folder': 'journey' });
  await root.sees('No name in this folder begins like that.');
  expect([await keys('trip'), await keys('journey')]).toEqual([
    [],
    ['journey/cat.png', 'journey/day 1/film.bin'],
  ]);
  await s3.putObject({ Bucket, Key: 'trunk/', Body: '' });
  await s3.putObject({ Bucket, Key: 'trunk/zip', Body: 'z' });
  await page.getByLabel('Search by prefix').fill('tru');
  await page.getByLabel('Select trunk/').check();
  await root.press('Move');
  await root.submit({ 'To the folder': '' });
  await root.sees('No name in this folder begins like that.');
  expect([await keys('trunk'), await keys('zip')]).toEqual([[], ['zip']]);
  await s3.deleteObject({ Bucket, Key: 'zip' });
  await page.goto(objectPage('journey/cat.png'));
  await root.press('Copy');
  await root.submit({ 'To the key': 'notes.txt' });
  await root.sees('The destination exists');
  await root.press('Cancel');
  await root.change('Delete');
  await page.goto(`/buckets/${Bucket}?folder=journey/&versions=on`);
  await root.sees('older version');
  await root.inspect('versions');
  await root.change('Undelete');
  expect(await read('journey/cat.png')).toEqual(PNG);
});

step('destroys no more than it has asked for', async () => {
  const { page } = root;
  const at = { Bucket: 'risky', Key: 'k' };
  const setVersioning = (Status: 'Enabled' | 'Suspended') =>
    s3.putBucketVersioning({ Bucket: at.Bucket, VersioningConfiguration: { Status } });
  const left = async (): Promise<number> =>
    (await s3.listObjectsV2({ Bucket: at.Bucket, Prefix: 'many/' })).KeyCount!;
  await s3.createBucket({ Bucket: at.Bucket });
  for (let n = 0; n < 20; n += 1) await s3.putObject({ ...at, Key: `many/${n}`, Body: 'x' });
  await s3.putObject({ ...at, Key: 'sealed', Body: 'x', ServerSideEncryption: 'aws:kms' });
  await page.goto('/buckets/risky?key=sealed');
  await root.change('Move', { 'To the key': 'moved' });
  expect(await s3.headObject({ ...at, Key: 'moved' })).toMatchObject({
    ServerSideEncryption: 'aws:kms',
  });

  // The deletions that are under way wait, until the user has stopped the others.
  const held: Route[] = [];
  await page.route(/call\?target=%2Frisky%2Fmany/, (route) =>
    held.push(route) === 1 ? route.continue() : undefined,
  );
  await page.goto('/buckets/risky');
  await page.getByLabel('Select many/').check();
  await root.press('Delete');
  await root.submit();
  await root.sees('1 object done');
  await root.press('Stop');
  await root.dialog.waitFor({ state: 'detached' });
  await soon(30_000, async () => {
    for (const route of held.splice(1)) await route.continue();
    expect(await left()).toBe(15);
  });
  await page.unrouteAll();

  await setVersioning('Enabled');
  await s3.putObject({ ...at, Body: 'old' });
  await setVersioning('Suspended');
  await s3.deleteObject(at);
  await page.goto('/buckets/risky?versions=on');
  await root.press('Undelete');
  await s3.putObject({ ...at, Body: 'the only copy' });
  await root.submit();
  await root.sees('The object has changed meanwhile.');
  await root.press('Cancel');
  await expect(root.change('Make current')).rejects.toThrow('Enable versioning first.');
  expect([(await s3.headObject(at)).ContentLength, await left()]).toEqual([13, 15]);
});

step(
  'runs no script of a name, a tag, metadata or an object, and shows hidden characters',
  async () => {
    const { page } = root;
    const names = [`${SCRIPT}.html`, 'photo\u202egnp.svg', '../%41 \u0001+&#1;'];
    for (const [at, Key] of names.entries()) {
      const [Body, ContentType] = at === 1 ? [SVG, 'image/svg+xml'] : [SCRIPT, 'text/html'];
      const key = `evil/${Key}`;
      // The SDK would remove the dots from the path.
      const target = encodeURIComponent(`/${Bucket}/${encodeURIComponent(key)}`);
      const headers = {
        'content-type': ContentType,
        'x-amz-meta-note': SCRIPT,
        'x-amz-tagging': 'javascript%3Aalert=on',
      };
      await page.evaluate(`fetch('/_console/call?target=${target}', { method: 'PUT', body: ${JSON.stringify(Body)},
      headers: { ...${JSON.stringify(headers)}, 'x-azimuth-browser': localStorage['azimuth-browser'] } }).then(({ ok }) => ok)`);
      await page.goto(objectPage(key));
      await root.sees(Body, root.section('Preview'));
      await root.sees('javascript:alert');
    }
    await page.goto(`/buckets/${Bucket}?folder=evil/`);
    await root.sees('photoU+202Egnp.svg');
    await root.inspect('hostile-names');
    await page.getByRole('link', { name: '../' }).click();
    await root.sees('%41 U+0001+&#1;');
  },
);

step('gives a page on the S3 port no way to act as the user', async () => {
  const { page } = root;
  const cookies = await page.context().cookies();
  expect(cookies).toMatchObject([{ httpOnly: true, sameSite: 'Strict', path: '/_console/' }]);
  expect(
    await page.evaluate('document.cookie + JSON.stringify([localStorage, sessionStorage])'),
  ).not.toContain(cluster.secretKey);
  await s3.putObject({ Bucket, Key: 'page.html', Body: '<p>mine</p>', ContentType: 'text/html' });
  await page.goto(objectPage('page.html'));
  await root.press('Share');
  await root.submit();
  const other = await page.context().newPage();
  await other.goto(await root.dialog.getByLabel('Link', { exact: true }).inputValue());
  const call = `${url}/_console/call?target=%2Fstolen`;
  await other.evaluate(`Promise.allSettled([
    fetch('${call}', { method: 'PUT', credentials: 'include', headers: { 'x-azimuth-browser': '0'.repeat(32) } }),
    fetch('${url}/_console/call?target=%2F_azimuth%2Fadmin%2FPauseJob', { method: 'POST', credentials: 'include', mode: 'no-cors', body: '{"name":"repair"}' }),
  ])`);
  await other.goto(`${url}/_console/call?target=%2F${Bucket}%2Fpage.html`);
  await other.getByText('the session has ended').waitFor();
  await other.close();
  expect((await s3.listBuckets()).Buckets?.map(({ Name }) => Name)).toEqual([
    'copy',
    Bucket,
    'risky',
  ]);
  expect(await cluster.azimuth('status')).not.toContain('paused');
});

step(
  'manages users, groups, policies and keys; the user then sees only what is allowed',
  async () => {
    const { page } = root;
    await page.goto('/policies');
    await root.press('Create a policy');
    await root.sees('The policy is valid.');
    const example = await root.dialog.getByLabel('Document').inputValue();
    await root.dialog.getByLabel('Document').fill(example.replace('Allow', 'Permit'));
    await root.sees(/effect/i, root.dialog.locator('.mantine-InputWrapper-error'));
    await root.inspect('policy-editor');
    await root.submit({ Name: 'readers', Document: example });
    await page.getByRole('link', { name: 'readers' }).click();
    await root.change('Edit the policy');
    await page.goto('/groups');
    await root.change('Create a group', { Name: 'team' });
    await root.change('Attach a policy', { Policy: 'readers' });
    await root.inspect('group');
    await page.goto('/users');
    await root.change('Create a user', { Name: 'bob' });
    await root.change('Add to a group');
    await root.press('Create an access key');
    await root.submit();
    const [accessKey = '', secretKey = ''] = await Promise.all(
      ['Access key', 'Secret key'].map((label) =>
        root.dialog.getByLabel(label, { exact: true }).inputValue(),
      ),
    );
    await root.press('Close', root.dialog);
    await root.sees(accessKey);
    await root.inspect('user');

    const bob = await (await Visitor.arrive(browser, url)).signIn({ accessKey, secretKey });
    await bob.sees('Ask an administrator of your account');
    expect(await bob.page.getByRole('link', { name: 'Overview' }).count()).toBe(0);
    await bob.change('Open by name', { Name: Bucket });
    await bob.sees('notes.txt');
    await root.change('Disable');
    await bob.page.getByRole('link', { name: 'Users' }).click();
    await bob.sees('Sign in to Azimuth');

    await page.goto('/kms-keys');
    await root.change('Create a KMS key', { 'What is it for?': 'invoices' });
    for (const button of ['Rotate', 'Disable', 'Delete', 'Keep', 'Enable'])
      await root.change(button);
    await root.inspect('kms-keys');
  },
);

step('signs in through OpenID Connect, and lets that person make a key', async () => {
  const iam = new IAM(settingsOf(TENANT));
  const policyOf = (statement: object): string =>
    JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...statement }] });
  const alice = await Visitor.arrive(browser, url);
  await alice.page.goto('/');
  await alice.press('Continue with single sign-on');
  await alice.sees('The single sign-on has failed.');
  const Federated = `arn:aws:iam::${TENANT.accountId}:oidc-provider/${provider.issuer.slice('http://'.length)}`;
  await iam.createRole({
    RoleName: 'staff',
    AssumeRolePolicyDocument: policyOf({
      Principal: { Federated },
      Action: 'sts:AssumeRoleWithWebIdentity',
    }),
  });
  await iam.putRolePolicy({
    RoleName: 'staff',
    PolicyName: 'own',
    PolicyDocument: policyOf({
      Action: ['s3:*', 'iam:*AccessKey*'],
      Resource: ['arn:aws:s3:::*', `arn:aws:sts::${TENANT.accountId}:assumed-role/staff/*`],
    }),
  });
  await alice.press('Continue with single sign-on');
  await alice.sees('This account has no bucket yet.');
  await alice.sees('alice@example.com');
  await alice.page.goto('/access-keys');
  await alice.press('Create an access key');
  await alice.submit();
  const [accessKey = '', secretKey = ''] = await Promise.all(
    ['Access key', 'Secret key'].map((label) =>
      alice.dialog.getByLabel(label, { exact: true }).inputValue(),
    ),
  );
  await alice.inspect('new-key');
  await new S3(settingsOf({ accessKey, secretKey })).createBucket({ Bucket: 'alices' });
  await expect(new IAM(settingsOf({ accessKey, secretKey })).createAccessKey({})).rejects.toThrow(
    'Sign in',
  );
  expect((await iam.listAccessKeys({})).AccessKeyMetadata).toMatchObject([
    { AccessKeyId: TENANT.accessKey },
  ]);
  const owner = await (await Visitor.arrive(browser, url)).signIn(TENANT);
  await owner.page.goto('/access-keys');
  await owner.change('Keys of a role', { Role: 'staff' });
  await owner.sees(`${accessKey} of alice@example.com`);
  await owner.change('Disable', {}, owner.section('Keys of the role'));
  await soon(30_000, () =>
    expect(new S3(settingsOf({ accessKey, secretKey })).listBuckets()).rejects.toThrow(),
  );
  await owner.page.context().close();
  await alice.page.goto('/overview');
  await alice.sees('Only operators see the cluster.');
});

step('shows the history of a damaged bucket, and rewinds it', async () => {
  const Bucket = 'ledger';
  const put = (Key: string, Body: string) => s3.putObject({ Bucket, Key, Body });
  const operator = await (
    await Visitor.arrive(browser, url, { timezoneId: 'Asia/Kolkata' })
  ).signIn(cluster);
  const { page } = operator;
  const [objects, rewind, report] = [
    operator.section('Objects'),
    operator.section('Rewind'),
    operator.section('The last rewind'),
  ];
  await s3.createBucket({ Bucket });
  await page.goto('/buckets/ledger/history');
  await operator.sees('Enable versioning, or set a recovery window.');
  await operator.inspect('history-empty');
  await page.getByRole('link', { name: 'Open the settings' }).click();
  await operator.change('Set the window', { Days: '14' });
  await operator.sees('14 days');
  await operator.press('Set the window');
  await operator.submit({ Days: '7' });
  await operator.sees('The window goes from 14 to 7 days.');
  await operator.inspect('shorter-window');
  await operator.submit();
  await operator.sees('7 days from', operator.section('Recovery window'));
  await operator.change('Keep the window');

  const names = ['2026/march.csv', '2026/page.html', '2026/\u202evsc.exe', 'readme'];
  for (const name of names) await put(name, SCRIPT);
  for (const name of names) await put(name, 'encrypted');
  for (const Key of names) await s3.deleteObject({ Bucket, Key });
  await s3.deleteBucket({ Bucket });
  await page.goto('/buckets');
  await operator.sees('ledger', operator.section('Deleted buckets'));
  await operator.inspect('deleted-buckets');
  await operator.change('Undelete');
  await operator.sees('Nothing is here at this time.');
  await put('2026/ransom', 'pay');

  await page.getByRole('slider').press('Home');
  await page.waitForURL(/at=/);
  await operator.sees('Nothing is here at this time.');
  await operator.press(`Just before the first change of ${cluster.accessKey}`);
  await objects.getByRole('link', { name: '2026/' }).click();
  await page.reload();
  await operator.sees('U+202E', objects);
  const [saved] = await Promise.all([
    page.waitForEvent('download'),
    operator.press('Download 2026/page.html'),
  ]);
  expect(readFileSync(await saved.path(), 'utf8')).toBe(SCRIPT);
  await operator.press('Preview for the bucket');
  await operator.sees('4 keys, ', rewind);
  await operator.press('Preview for this folder');
  await operator.sees('3 keys, ', rewind);
  await operator.inspect('history');

  const setPaused = (isPaused: boolean) =>
    cluster.azimuth('jobs', isPaused ? 'pause' : 'resume', 'rewind');
  await setPaused(true);
  await operator.change('Rewind');
  await operator.sees('Paused');
  await operator.inspect('rewind-paused');
  await operator.change('Stop the rewind');
  await operator.sees('Cancelled', report);
  await setPaused(false);
  await operator.press('Preview for this folder');
  await operator.change('Rewind');
  await operator.sees('Done', report);
  await operator.sees('3 keys, ', report);
  expect((await s3.listObjectsV2({ Bucket })).Contents).toMatchObject(
    names.slice(0, 3).map((Key) => ({ Key, Size: SCRIPT.length })),
  );
  await operator.press('Go to just before it');
  await operator.sees('ransom', objects);
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.getByLabel('Period').selectOption('168');
  await operator.inspect('dark-history');
  await page.setViewportSize({ width: 375, height: 1600 });
  await page.reload();
  await operator.sees('Done', report);
  await operator.inspect('narrow-history');
  await page.context().close();
});

step('lets a tenant browse the history, and only an operator rewind it', async () => {
  const [own, at] = [new S3(settingsOf(TENANT)), { Bucket: 'diary', Key: 'monday' }];
  const tenant = await (await Visitor.arrive(browser, url)).signIn(TENANT);
  const { page } = tenant;
  await own.createBucket({ Bucket: at.Bucket });
  await page.goto('/buckets/diary/history');
  await tenant.sees('ask an operator for a recovery window');
  await own.putBucketVersioning({
    Bucket: at.Bucket,
    VersioningConfiguration: { Status: 'Enabled' },
  });
  await own.putObject({ ...at, Body: 'rain' });
  await page.reload();
  await tenant.sees('monday');
  const local = await page.evaluate<string>(
    `new Date(Date.now() - 60000 * new Date().getTimezoneOffset()).toISOString().replace(/\\.?0*Z/, '')`,
  );
  await own.deleteObject(at);
  await page.reload();
  await tenant.sees('Nothing is here at this time.');
  await page.getByLabel('Exact time').fill(local);
  await tenant.press('Show');
  await tenant.sees('monday');
  await tenant.inspect('tenant-history');
  expect([await page.getByRole('alert').count(), await page.getByRole('region').count()]).toEqual([
    0, 2,
  ]);
  const address = page.url();
  await own.putObject({ ...at, Key: 'tuesday', Body: 'sun' });
  await page.context().close();

  const operator = await (await Visitor.arrive(browser, url)).signIn(cluster);
  await operator.page.goto(address);
  await operator.sees('You may not list the objects of this bucket.');
  await operator.press('Preview for the bucket');
  await operator.change('Rewind');
  await operator.sees('Done', operator.section('The last rewind'));
  await operator.inspect('history-of-a-tenant');
  expect((await own.listObjectsV2({ Bucket: at.Bucket })).Contents).toMatchObject([
    { Key: at.Key },
  ]);
  await operator.page.context().close();
});

step('previews losses and planned work', async () => {
  const { page } = root;
  await page.goto('/overview');
  await root.sees('Requests');
  await root.inspect('overview');
  await root.press('Zone b');
  await root.sees('All data would stay readable.');
  await root.inspect('what-if');
  await root.press('Drain');
  await root.sees('To move');
  await root.inspect('drain');
  await root.press('Cancel');
  await root.change('Start maintenance');
  await root.change('Return to service');
  await page.keyboard.press('Escape');
  await page.waitForURL('/overview');
});

step('works in the dark and on a narrow screen', async () => {
  const phone = await Visitor.arrive(browser, url, {
    colorScheme: 'dark',
    viewport: { width: 375, height: 740 },
  });
  await phone.signIn(cluster);
  await phone.sees('Zone a');
  await phone.inspect('narrow-overview');
  await phone.press('Menu');
  await phone.page.getByRole('link', { name: 'Buckets' }).click();
  await phone.sees(Bucket);
  await phone.inspect('narrow-buckets');
  for (const [name, path, text] of [
    ['objects', `/buckets/${Bucket}?folder=evil/`, 'photo'],
    ['object', objectPage('notes.txt'), 'team'],
    ['settings', `/buckets/${Bucket}/settings`, 'Suspend'],
  ] as const) {
    await phone.page.goto(path);
    await phone.sees(text, phone.page.locator('body'));
    await phone.inspect(`narrow-${name}`);
  }
  await phone.page.context().close();
});

step('kills a zone on game day; requests go on, and the repair finishes', async () => {
  const { page } = root;
  await page.goto('/game-day');
  await root.sees(/[1-9]\d* objects read back intact/);
  await root.change('Kill zone b');
  await root.sees('Zone b is down.');
  const intact = async (): Promise<number> =>
    Number(/\d+/.exec(await page.getByText('read back intact').innerText()));
  for (const before = await intact(); (await intact()) < before + 10;)
    await page.waitForTimeout(200);
  await root.inspect('game-day');
  await page.goto(objectPage('journey/day 1/film.bin'));
  await root.sees('It cannot survive another failure.');
  await root.inspect('object-zone-down');
  await page.goto('/overview?scope=zone&name=a');
  await root.sees('Reads and writes would fail.');
  await page.goto('/overview');
  await root.sees('Zone b is down.');
  await root.inspect('overview-zone-down');
  await root.press('Dark colours');
  await root.inspect('overview-dark');
  await root.press('Light colours');
  await page.goto('/game-day');
  await root.change('Start zone b');
  await root.sees('Not more, because');
});

step('explains a cluster without a quorum, and ends a session permanently', async () => {
  const { page } = root;
  await page.goto('/overview');
  const [copy, id] = [
    await page.context().cookies(),
    await page.evaluate<string>('localStorage["azimuth-browser"]'),
  ];
  const userOfCopy = async (): Promise<unknown> => {
    const headers = {
      cookie: copy.map(({ name, value }) => `${name}=${value}`).join('; '),
      'x-azimuth-browser': id,
    };
    return (
      (await (await fetch(`${url}/_console/session`, { headers })).json()) as {
        result: { user: unknown };
      }
    ).result.user;
  };
  expect(await userOfCopy()).not.toBeNull();
  await root.press('Sign out');
  await root.sees('Sign in to Azimuth');
  expect(await userOfCopy()).toBeNull();

  await cluster.zone('kill', 'a', 'c');
  await root.signIn(cluster);
  await root.sees('No quorum: 1 of 3 metadata nodes respond.');
  await root.inspect('no-quorum');
});
