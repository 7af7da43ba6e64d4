import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts, systemClock, systemRandom } from '@azimuth/common';
import { canMountVolumes, mountSmallVolume } from '@azimuth/testkit';

import { readClusterDocument } from '../../src/dev-cluster/cluster-document';
import { sendControl } from '../../src/dev-cluster/control-socket';
import type { ControlAction, ControlRequest } from '../../src/dev-cluster/control-socket';
import { DevCluster } from '../../src/dev-cluster/dev-cluster';
import type { DevClusterOptions } from '../../src/dev-cluster/dev-cluster';

const FAKE_ROLE = join(__dirname, 'fake-role.js');

describe('azimuth dev: the launcher', () => {
  let directory: string;
  let port: number;
  let printed: string[];
  const clusters: DevCluster[] = [];

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-dev-'));
    [port = 0] = await findFreePorts(1, {
      host: '127.0.0.1',
      reserved: new Set(),
      random: systemRandom,
    });
    printed = [];
  });

  afterEach(async () => {
    await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
    rmSync(directory, { recursive: true, force: true });
  });

  const make = (more: Partial<DevClusterOptions> = {}): DevCluster => {
    const cluster = new DevCluster({
      directory,
      port,
      regions: 1,
      shape: {},
      gateway: {},
      credentials: {},
      bulkMode: 'crc',
      logLevel: 'info',
      workersOf: () => 1,
      runTool: () => Promise.reject(new Error('no tool is needed')),
      withFaults: false,
      separatesRoles: true,
      overrides: {},
      main: FAKE_ROLE,
      env: {},
      clock: systemClock,
      random: systemRandom,
      print: (line) => printed.push(line),
      ...more,
    });
    clusters.push(cluster);
    return cluster;
  };

  const document = (): ReturnType<typeof readClusterDocument> => readClusterDocument(directory);
  const region = (): ReturnType<typeof document>['regions'][number] => document().regions[0]!;
  const act = (action: ControlAction, scope: 'zone' | 'node', name: string): Promise<unknown> =>
    sendControl(directory, { action, scope, names: [name], region: null });
  const fetchText = (url: string): Promise<string> =>
    new Promise((resolve, reject) => {
      get(url, { agent: false }, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
        response.on('end', () => resolve(text));
      }).on('error', reject);
    });

  it('says for machines what the contract names, and keeps it from other users', async () => {
    await make().start();
    expect(document()).toMatchObject({
      ready: true,
      regions: [
        {
          name: 'us-east-1',
          endpoint: `http://127.0.0.1:${port}`,
          accessKey: expect.stringMatching(/^AZ[A-Z2-7]{18}$/),
          secretKey: expect.stringMatching(/^.{40}$/),
        },
      ],
    });
    expect(region().gateways.map(({ zone }) => zone)).toEqual(['a', 'b', 'c']);
    const count = (role: string): number =>
      region().processes.filter((process) => process.role === role).length;
    expect(['metadata', 'storage', 'gateway', 'curator'].map(count)).toEqual([3, 6, 3, 3]);
    for (const { pid } of region().processes) process.kill(pid, 0);
    for (const path of [
      'cluster.json',
      'us-east-1/region.json',
      'us-east-1/a-gateway-1/config.json',
    ]) {
      expect(statSync(join(directory, path)).mode & 0o077).toBe(0);
    }
    const targets = JSON.parse(readFileSync(join(directory, 'prometheus-targets.json'), 'utf8'));
    expect(targets).toHaveLength(15);
  });

  it('kills a zone, tells so, restarts nothing by itself, and starts it when asked', async () => {
    await make().start();
    const before = region().processes;
    await act('kill', 'zone', 'a');
    expect(region().processes.map(({ zone }) => zone)).not.toContain('a');
    for (const { pid } of before.filter(({ zone }) => zone === 'a')) {
      expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    }
    await act('start', 'zone', 'a');
    expect(region().processes.filter(({ zone }) => zone === 'a')).toHaveLength(5);
    expect(printed.join()).not.toContain('exited unexpectedly');
  });

  it('the load balancer skips dead and frozen gateways', async () => {
    await make().start();
    await act('kill', 'zone', 'a');
    await act('freeze', 'node', 'b-gateway-1');
    expect(region().processes.find(({ node }) => node === 'b-gateway-1')?.state).toBe('frozen');
    const stuck = fetchText(region().endpoint);
    const responses = await Promise.allSettled([stuck, fetchText(region().endpoint)]);
    // The load balancer may already have forwarded a connection to the frozen gateway. It then cuts
    // the connection, so that the client retries.
    for (const response of responses) {
      if (response.status === 'fulfilled') expect(response.value).toBe('c-gateway-1');
    }
    for (let i = 0; i < 6; i += 1) expect(await fetchText(region().endpoint)).toBe('c-gateway-1');
    await act('thaw', 'node', 'b-gateway-1');
    expect(region().processes.every(({ state }) => state === 'running')).toBe(true);
  });

  it('returns 503 at the load balancer when no gateway is left', async () => {
    await make({ shape: { zones: 1 } }).start();
    await act('kill', 'node', 'a-gateway-1');
    expect(await fetchText(region().endpoint)).toContain('<Code>ServiceUnavailable</Code>');
  });

  it('freezes and kills the workers of a server with it', async () => {
    await make({
      shape: { zones: 1 },
      separatesRoles: false,
      overrides: { curator: { workerPort: port + 1 } },
    }).start();
    const askWorker = () => fetchText(`http://127.0.0.1:${port + 1}`).catch(() => '');
    let pid = '';
    while (pid === '') pid = await askWorker();
    await act('freeze', 'zone', 'a');
    while (!(await readFile(`/proc/${pid}/stat`, 'utf8')).includes(') T '));
    await act('kill', 'zone', 'a');
    expect(await askWorker()).toBe('');
  });

  it('names all nodes that die with a disk of the zone server, and cannot separate that disk', async () => {
    await make({ shape: { zones: 2 }, separatesRoles: false }).start();
    await expect(act('separate', 'node', 'a-storage-2')).rejects.toThrow('INVALID_ARGUMENT');
    expect(await act('kill', 'node', 'a-curator-1')).toEqual(['a-curator-1']);
    expect(await act('kill', 'node', 'a-storage-2')).toEqual([
      'a-metadata-1',
      'a-storage-1',
      'a-storage-2',
      'a-gateway-1',
    ]);
  });

  it('is ready only while there is something to serve with', async () => {
    await make({ shape: { zones: 1 } }).start();
    await act('kill', 'zone', 'a');
    expect(document()).toMatchObject({ ready: false, regions: [{ processes: [] }] });
    await act('start', 'node', 'a-metadata-1');
    expect(document().ready).toBe(false);
    await act('start', 'zone', 'a');
    expect(document().ready).toBe(true);
  });

  it('is not there for readers when it was killed, also if its process id lives on', async () => {
    const cluster = make({ shape: { zones: 1 } });
    await cluster.start();
    const { launcherStart = 0, ...last } = document();
    await cluster.stop();
    const leave = (left: object): void =>
      writeFileSync(join(directory, 'cluster.json'), JSON.stringify({ ...last, ...left }));
    leave({ launcherStart });
    expect(document().ready).toBe(true);
    leave({ launcherStart: launcherStart - 1 });
    expect(document).toThrow('NOT_FOUND');
    leave({ launcherPid: spawnSync(process.execPath, ['--version']).pid });
    expect(document).toThrow('NOT_FOUND');
  });

  it('says what it waited for when it gives up', async () => {
    let skippedMs = 0;
    const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
    const overrides = { curator: { waitsFor: 'the cluster map' } };
    const cluster = make({ shape: { zones: 1 }, overrides, clock });
    const start = { isExpired: false };
    const outcome = cluster.start().catch((error: unknown) => {
      start.isExpired = true;
      return error;
    });
    const curatorSays = async (): Promise<string> => {
      await new Promise((resolve) => setImmediate(resolve));
      const curator = region().processes.find(({ role }) => role === 'curator');
      return fetchText(`${curator!.admin}/readyz`);
    };
    while (!start.isExpired && !(await curatorSays().catch(String)).includes('cluster map'));
    skippedMs = 3_600_000;
    expect(await outcome).toMatchObject({
      code: 'UNAVAILABLE',
      detail: { notReady: expect.stringContaining('a-curator-1: waits for the cluster map') },
    });
  });

  it('finds its identity, credentials and shape again at the next startup', async () => {
    const first = make({ shape: { zones: 1 } });
    await first.start();
    const { accessKey, secretKey } = region();
    const config = (): unknown =>
      JSON.parse(readFileSync(join(directory, 'us-east-1/a-storage-1/config.json'), 'utf8'));
    const { clusterSecret, rootKey } = config() as Record<string, unknown>;
    await first.stop();
    expect(() => document()).toThrow('NOT_FOUND');
    await make().start();
    expect(region()).toMatchObject({ accessKey, secretKey });
    expect(config()).toMatchObject({ clusterSecret, rootKey, name: 'a-storage-1' });
    await expect(make({ shape: { zones: 3 } }).start()).rejects.toMatchObject({
      code: 'ALREADY_EXISTS',
    });
  });

  it('refuses another shape than the data was written with', async () => {
    const first = make({ shape: { zones: 1 } });
    await first.start();
    await first.stop();
    await expect(make({ shape: { zones: 3 } }).start()).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  });

  it('starts what was added, and not what was removed, at every startup; names are never reused (pitfall 17)', async () => {
    const change = (request: object): Promise<readonly string[]> =>
      sendControl(directory, { region: null, ...request } as ControlRequest);
    const add = { action: 'add-node', role: 'metadata', zone: 'a' };
    const names = (): string[] =>
      region()
        .processes.filter(({ role }) => role === 'metadata')
        .map(({ node }) => node);
    const first = make({ shape: { zones: 1 } });
    await first.start();
    expect(await change(add)).toEqual(['a-metadata-2']);
    const [initial, added] = region().processes.filter(({ role }) => role === 'metadata');
    expect(added?.rpc).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(added?.rpc).not.toBe(initial?.rpc);
    await change({ action: 'remove-node', name: 'a-metadata-1' });
    expect(() => process.kill(initial!.pid, 0)).toThrow('ESRCH');
    expect(await change(add)).toEqual(['a-metadata-3']);
    await change({ action: 'remove-node', name: 'a-metadata-3' });
    await first.stop();

    await make({ shape: { zones: 1 } }).start();
    expect(names()).toEqual(['a-metadata-2']);
    const config = readFileSync(join(directory, 'us-east-1/a-gateway-1/config.json'), 'utf8');
    expect((JSON.parse(config) as { join: string[] }).join).toHaveLength(1);
    expect(await change(add)).toEqual(['a-metadata-4']);
    expect(await change({ ...add, role: 'storage' })).toEqual(['a-storage-3']);
    await expect(change({ action: 'remove-node', name: 'a-gateway-1' })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  });

  it('prints a crash, and cluster.json follows', async () => {
    const overrides = { curator: { crash: true } };
    await make({ shape: { zones: 1 }, overrides }).start();
    while (!printed.join().includes('a-curator-1 exited unexpectedly (code 3)')) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(region().processes.map(({ role }) => role)).not.toContain('curator');
  });

  it('runs a second region beside the first, with its own identity', async () => {
    await make({ regions: 2, shape: { zones: 1, storagePerZone: 1 } }).start();
    expect(document().regions.map(({ name }) => name)).toEqual(['us-east-1', 'us-west-2']);
    expect(document().regions[1]!.endpoint).toBe(`http://127.0.0.1:${port + 100}`);
    const [one, two] = document().regions;
    const identities = [one!, two!].map(({ name }) =>
      readFileSync(join(directory, name, 'region.json'), 'utf8'),
    );
    expect(identities[0]).not.toBe(identities[1]);
    // Clients keep their credentials after a failover.
    expect(one!.accessKey).toBe(two!.accessKey);
    expect(document().activeEndpoint).toBe(`http://127.0.0.1:${port + 200}`);
    expect(await fetchText(document().activeEndpoint!)).toBe('a-gateway-1');
    await sendControl(directory, {
      action: 'kill',
      scope: 'zone',
      names: ['a'],
      region: 'us-west-2',
    });
    expect(document().regions.map(({ processes }) => processes.length)).toEqual([5, 0]);
  });

  it('refuses to act on what there is not', async () => {
    await make({ shape: { zones: 1 } }).start();
    await expect(act('kill', 'zone', 'z')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(region().processes).toHaveLength(5);
  });

  it('stops everything it started when one process does not get ready', async () => {
    const overrides = { gateway: { adminPort: 99_999 } };
    const cluster = make({ shape: { zones: 1 }, overrides });
    await expect(cluster.start()).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    expect(() => document()).toThrow('NOT_FOUND');
  });

  (canMountVolumes() ? it : it.skip)(
    'goes on, and starts again, on a disk that is full',
    async () => {
      const volume = mountSmallVolume(directory, 4 * 1024 * 1024);
      try {
        const first = make();
        await first.start();
        volume.fill();
        await act('kill', 'zone', 'a');
        volume.fill();
        await act('kill', 'zone', 'b');
        expect(region().processes.map(({ zone }) => zone)).not.toContain('a');
        await first.stop();
        volume.fill();

        const second = make();
        await second.start();
        expect(document()).toMatchObject({ ready: true });
        expect(region().processes.map(({ zone }) => zone)).toContain('a');
        await second.stop();
      } finally {
        volume.unmount();
      }
    },
  );
});
