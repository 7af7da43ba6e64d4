/** The index groups of one real server split. The game day `group-split` has three, and faults. */
import { randomBytes } from 'node:crypto';

import { SingleServer } from '../../integration/single-server';

const Bucket = 'things';

let server: SingleServer;
beforeAll(async () => {
  server = await SingleServer.start({ AZIMUTH_BACKUP_TRANQUILITY: '0' });
}, 120_000);
afterAll(() => server.remove());

it('splits without a failed request, and keeps all groups over a kill and a restore', async () => {
  const bodies = new Map<string, Buffer>();
  const putAndList = async (): Promise<void> => {
    const [Key, Body] = [`key-${bodies.size}`, randomBytes(bodies.size % 2 === 0 ? 2_000 : 20_000)];
    await server.s3.putObject({ Bucket, Key, Body });
    bodies.set(Key, Body);
    expect(await server.keys(Bucket)).toEqual([...bodies.keys()].sort());
  };
  const readAll = async (): Promise<void> => {
    for (const [Key, Body] of bodies)
      expect(Body.equals(await server.read(Bucket, Key))).toBe(true);
    await putAndList();
  };
  await server.s3.createBucket({ Bucket });
  while (bodies.size < 20) await putAndList();

  const split = { isOver: false };
  const output = server
    .azimuth('metadata', 'split', '--to', '3')
    .finally(() => (split.isOver = true));
  while (!split.isOver && bodies.size < 500) await putAndList();
  expect(await output).toMatch(/index-0 gives half of its keys to index-1[^]*done/);
  await expect(server.azimuth('metadata', 'split', '--to', '2')).rejects.toThrow('never merge');

  await server.restart({}, 'SIGKILL');
  await readAll();
  expect(await server.azimuth('backup', 'create')).toContain('took and verified');
  await server.process.stop('SIGKILL');
  await server.azimuth('backup', 'restore', '--yes');
  await server.restart();
  await readAll();
  expect(await server.azimuth('metadata', 'list')).toContain('index-2');
}, 120_000);
