/** The command line against real servers with workers and HTTPS: regions, audit and outages. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';
import { systemHost } from '@azimuth/runtime';
import { Provisioner } from '@azimuth/s3-protocol';
import { freePort, PROGRAM, ServerProcess } from '@azimuth/testkit';

import { soon } from '../eventually';

const Bucket = 'photos';
const HTTPS_OFFSET = 6;
const directory = mkdtempSync(join(tmpdir(), 'azimuth-admin-'));
const path = (name: string): string => join(directory, name);
const servers: ServerProcess[] = [];

type Region = Awaited<ReturnType<typeof startRegion>>;
let east: Region;
let west: Region;

jest.setTimeout(240_000);

/** Runs a command in an environment with AWS profiles, but without the servers' variables. */
async function azimuth(line: string, variables = {}): Promise<string> {
  const env = { AWS_CONFIG_FILE: path('profiles'), AWS_CA_BUNDLE: path('ca.pem'), ...variables };
  return (await promisify(execFile)(process.execPath, [PROGRAM, ...line.split(' ')], { env }))
    .stdout;
}

async function addServer(name: string): Promise<ServerProcess> {
  const server = new ServerProcess(path(name), await freePort(HTTPS_OFFSET + 1));
  servers.push(server);
  return server;
}

async function startRegion(name: string) {
  const server = await addServer(name);
  const [accessKey, secretKey] = [`root-of-${name}`, randomBytes(20).toString('hex')];
  const start = () =>
    server.start(['--region', name, '--workers', '2'], {
      AZIMUTH_ACCESS_KEY: accessKey,
      AZIMUTH_SECRET_KEY: secretKey,
      AZIMUTH_HTTPS_PORT: `${server.port + HTTPS_OFFSET}`,
      AZIMUTH_HTTPS_CERTIFICATE: path('certificate.pem'),
      AZIMUTH_HTTPS_KEY: path('key.pem'),
      NODE_EXTRA_CA_CERTS: path('ca.pem'),
    });
  await start();
  const [url, https] = [
    `http://${server.address}`,
    `https://localhost:${server.port + HTTPS_OFFSET}`,
  ];
  const profile = `[profile ${name}]
endpoint_url = ${https}
aws_access_key_id = ${accessKey}
aws_secret_access_key = ${secretKey}
`;
  writeFileSync(path('profiles'), profile, { flag: 'a' });
  const store = new Provisioner({ url, region: name, accessKey, secretKey }, systemHost);
  await store.createBucket(Bucket, { isVersioned: true });
  const sender = await store.createUser({
    name: 'sender',
    path: '/replication/',
    bucket: Bucket,
    actions: ['s3:*'],
  });
  store.close();
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const s3 = new S3({ endpoint: url, region: name, credentials, forcePathStyle: true });
  return { name, server, data: server.data, start, https, sender, s3, accessKey };
}

async function replicate(from: Region, { name, https, sender }: Region): Promise<void> {
  await azimuth(
    `--profile ${from.name} replication target set photos photos --endpoint ${https} ` +
      `--target-region ${name} --access-key ${sender.accessKey}`,
    { AZIMUTH_TARGET_SECRET_KEY: sender.secretKey },
  );
  const Destination = { Bucket: `arn:aws:s3:::${Bucket}` };
  const Rules = [{ Status: 'Enabled' as const, Prefix: '', Destination }];
  await soon(30_000, () =>
    from.s3.putBucketReplication({ Bucket, ReplicationConfiguration: { Role: '', Rules } }),
  );
}

async function expectWrites(active: Region, passive: Region | null, Key: string): Promise<void> {
  await soon(15_000, () => active.s3.putObject({ Bucket, Key, Body: Key }));
  if (passive !== null)
    await expect(passive.s3.putObject({ Bucket, Key, Body: 'fenced' })).rejects.toThrow(/passive/i);
}

async function expectAudited(type: string, eventName: string): Promise<void> {
  await soon(30_000, () => {
    const events = readdirSync(path('trail'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.json'))
      .map((name) => readFileSync(join(path('trail'), name), 'utf8'))
      .flatMap((text) => (JSON.parse(text) as { Records: unknown[] }).Records);
    // An audit event has a source address only if a server handled the call.
    const [userIdentity, sourceIPAddress] = [
      expect.objectContaining({ type }) as unknown,
      '127.0.0.1',
    ];
    expect(events).toContainEqual(
      expect.objectContaining({ eventName, userIdentity, sourceIPAddress }),
    );
    return Promise.resolve();
  });
}

function secretOf({ data }: Region) {
  return { AZIMUTH_CLUSTER_SECRET: `file:${join(data, 'cluster-secret')}` };
}

beforeAll(async () => {
  const authority = await createAuthority('c'.repeat(32), systemClock);
  // The certificate is not valid for 127.0.0.1, the address that `--data` finds.
  const names = { dnsNames: ['localhost'], addresses: [] };
  const { caPem, certPem, keyPem } = await issueServerCertificate(authority, names, systemClock);
  writeFileSync(path('ca.pem'), caPem);
  writeFileSync(path('certificate.pem'), certPem);
  writeFileSync(path('key.pem'), keyPem);
  [east, west] = await Promise.all([startRegion('east'), startRegion('west')]);
  await Promise.all([replicate(east, west), replicate(west, east)]);
  await azimuth(`audit trail set --directory ${path('trail')} --data ${west.data}`);
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  rmSync(directory, { recursive: true });
});

it.each([
  ['--profile', 'Root', (name: string) => name],
  ['--data', 'ClusterSecret', path],
])('follows docs/operations/region-failover.md with %s', async (flag, identity, placeOf) => {
  const both = `${flag} ${placeOf('east')} ${placeOf('west')}`;
  await azimuth(`region failover --to east --drain ${both}`);
  expect(await azimuth(`region status ${both}`)).toMatch(/east +active[^]*west +passive/);
  await expectWrites(east, west, `before${flag}`);
  // The destination learns the recovery point from later replicated writes.
  await soon(60_000, async () => {
    await east.s3.putObject({ Bucket, Key: 'later', Body: 'later' });
    const points = await azimuth(`region set passive --from east ${flag} ${placeOf('west')}`);
    expect(points).toContain('complete until');
  });

  await east.server.stop('SIGKILL');
  expect(await azimuth(`region failover --to west ${both}`)).toMatch(
    /west takes the writes now\neast does not respond[^]*photos +east +20/,
  );
  await expectWrites(west, null, `during${flag}`);

  await east.start();
  expect(await azimuth(`region failover --to west ${both}`)).toContain('east takes only copies');
  await expectWrites(west, east, `fenced${flag}`);
  expect(await azimuth(`region failback --to east ${both}`)).toContain('east takes the writes now');
  for (const Key of [`during${flag}`, `fenced${flag}`])
    expect(await (await east.s3.getObject({ Bucket, Key })).Body!.transformToString()).toBe(Key);
  await azimuth(`replication verify photos ${flag} ${placeOf('east')}`);
  await expectWrites(east, west, `after${flag}`);
  await expectAudited(identity, 'SetRegionMode');
});

it('mixes a directory with an endpoint, and does not drain without the other region', async () => {
  const failback = `region failback --to west --data ${west.data}`;
  await expect(azimuth(failback)).rejects.toThrow('region east does not respond');
  await azimuth(`${failback} --endpoint ${east.https} --profile east`);
  await expectWrites(west, east, 'mixed');
});

it('takes a backup onto a machine that has only the cluster secret', async () => {
  const create = `backup create --to ${path('backups')} --endpoint azimuth://${west.server.address}`;
  await expect(azimuth(create, secretOf(east))).rejects.toThrow('another cluster secret');
  await azimuth(create, secretOf(west));
  await azimuth(`backup verify --from ${path('backups')} --data ${west.data}`);
  await expectAudited('ClusterSecret', 'ExportBackup');
});

it('gives the cluster secret what it denies the root key, also after revoking that', async () => {
  await expect(azimuth('kms prune --profile west')).rejects.toThrow('needs the cluster secret');
  await azimuth(`access revoke ${west.accessKey} --yes --data ${west.data}`);
  await soon(15_000, () => expect(west.s3.listBuckets()).rejects.toThrow());
  await azimuth(`kms prune --data ${west.data}`);
  await azimuth(`access reinstate ${west.accessKey} --undo --data ${west.data}`);
  await soon(15_000, () => west.s3.listBuckets());
  await expectAudited('ClusterSecret', 'PruneKeyring');
});

it('serves commands without a gateway, and the status after a start without a quorum', async () => {
  const [server, env] = [await addServer('storage'), secretOf(west)];
  const start = () => server.start(['--roles', 'storage', '--join', west.server.address], env);
  await start();
  await azimuth(`jobs pause lifecycle --data ${server.data}`, env);
  await expectAudited('ClusterSecret', 'PauseJob');

  await Promise.all([server.stop('SIGKILL'), west.server.stop('SIGKILL')]);
  start().catch(() => 'it never gets ready');
  const unavailable = { code: 2, stdout: expect.stringMatching(/^unavailable/) as unknown };
  for (const place of [
    `--endpoint azimuth://${server.address}`,
    `--data ${server.data}`,
    `--data ${west.data}`,
  ])
    await soon(30_000, () =>
      expect(azimuth(`status ${place}`, env)).rejects.toMatchObject(unavailable),
    );
});
