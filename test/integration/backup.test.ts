/** Backups of one real server. The game day `all-metadata-lost` restores three. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';

import { soon } from '../chaos/eventually';
import { SingleServer, ROOT_KEYS } from './single-server';

const Bucket = 'things';
const BODIES = new Map([100, 300_000].map((size) => [`${size}`, randomBytes(size)]));

let server: SingleServer;
beforeAll(async () => {
  server = await SingleServer.start({ AZIMUTH_BACKUP_TRANQUILITY: '0' });
}, 120_000);
afterAll(() => server.remove());

/** Truncates all backup chunks, since a single one might belong only to an older backup. */
function cutChunks(data: string): void {
  const folder = join(data, 'disk/backups');
  for (const name of readdirSync(folder).filter((each) => !each.startsWith('backup-')))
    truncateSync(join(folder, name), 30);
}

it('restores from its own disk, and refuses a damaged backup before it changes anything', async () => {
  await server.s3.createBucket({ Bucket });
  for (const [Key, Body] of BODIES) await server.s3.putObject({ Bucket, Key, Body });
  const aws = {
    AWS_ENDPOINT_URL: `http://${server.process.address}`,
    AWS_ACCESS_KEY_ID: ROOT_KEYS.accessKey,
    AWS_SECRET_ACCESS_KEY: ROOT_KEYS.secretKey,
  };
  const place = `s3://${Bucket}/a b&c`;
  await server.azimuthWith(aws, 'backup', 'create', '--to', place, '--retain', '1');
  expect(await server.azimuthWith(aws, 'backup', 'verify', '--from', place)).toContain(
    'can be restored',
  );
  const { data } = server.process;
  // A subfolder makes this backup directory look like a storage disk.
  const nightly = join(server.directory, 'nightly');
  mkdirSync(join(nightly, 'backups'), { recursive: true });
  await server.azimuth('backup', 'create', '--to', nightly);
  expect(await server.azimuth('backup', 'create')).toContain('took and verified');

  await server.azimuth('jobs', 'pause', 'backup');
  cutChunks(data);
  await expect(server.azimuth('backup', 'verify')).rejects.toThrow();
  expect(await server.azimuth('backup', 'list')).toContain('corrupt');
  await server.azimuth('jobs', 'resume', 'backup');
  await soon(60_000, async () =>
    expect(await server.azimuth('backup', 'list')).not.toContain('corrupt'),
  );
  await server.s3.deleteObject({ Bucket, Key: '300000' });
  // A drill on an empty machine would take over the cluster.
  const drill = ['--data', join(server.directory, 'drill'), '--from', join(data, 'disk'), '--yes'];
  const secret = { AZIMUTH_CLUSTER_SECRET: `file:${join(data, 'cluster-secret')}` };
  await expect(server.azimuthWith(secret, 'backup', 'restore', ...drill)).rejects.toThrow(
    'still respond',
  );
  await server.process.stop('SIGKILL');

  await expect(server.azimuth('backup', 'restore', '--from', nightly)).rejects.toThrow(
    /WARNING: the backup .* is newer/,
  );
  const unchanged = readdirSync(data, { recursive: true });
  await expect(
    server.azimuth('backup', 'restore', '--above-epoch', '200', '--yes'),
  ).rejects.toThrow('can be recovered');
  expect(readdirSync(data, { recursive: true })).toEqual(unchanged);

  const restored = JSON.parse(await server.azimuth('backup', 'restore', '--yes', '--json')) as {
    plan: { id: string };
  };
  expect(restored).toMatchObject({ plan: { server: { hasReplica: true } }, isDone: true });
  await server.restart();
  // The restored catalog knows this backup only as unfinished, so the server soon takes another.
  // Either may be verified, but no older one. Ids begin with the time.
  const verified = /the backup (\S+) can be restored/.exec(
    await server.azimuth('backup', 'verify'),
  );
  expect([restored.plan.id, verified?.[1] ?? ''].sort()[0]).toBe(restored.plan.id);
  for (const [Key, Body] of BODIES) expect(Body.equals(await server.read(Bucket, Key))).toBe(true);
  // Until the restore is finished, the older backups may be the only ones of the lost history.
  const elsewhere = join(server.directory, 'elsewhere');
  for (let round = 0; round < 2; round += 1)
    await server.azimuth('backup', 'create', '--to', elsewhere, '--retain', '1');
  expect(readdirSync(elsewhere).filter((name) => name.startsWith('backup-'))).toHaveLength(2);
  await server.process.stop('SIGKILL');

  cutChunks(data);
  const before = readdirSync(data, { recursive: true });
  await expect(server.azimuth('backup', 'restore', '--yes')).rejects.toThrow('is corrupt');
  expect(readdirSync(data, { recursive: true })).toEqual(before);
}, 120_000);
