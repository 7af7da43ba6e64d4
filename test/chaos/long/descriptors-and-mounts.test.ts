/** One real server that runs out of file descriptors, or lacks a mount. Needs `prlimit`. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { mapLimited, seededRandom, systemClock } from '@azimuth/common';
import { freePort, PROGRAM, runProgram, ServerProcess } from '@azimuth/testkit';

import { credentials } from '../../operator-errors/site';
import { soon } from '../eventually';

const SEED = Number(process.env['AZIMUTH_SEED'] ?? 56);
const LIMIT = 1_024;
const TIMEOUT_MS = 90_000;
const Bucket = 'ledger';

describe.each(['1', '4'])(`with %s workers (AZIMUTH_SEED=${SEED})`, (workers) => {
  const random = seededRandom(SEED);
  const acknowledged = new Map<string, Buffer>();
  const env = {
    AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
    AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    AZIMUTH_WORKERS: workers,
  };
  let directory: string;
  let server: ServerProcess;
  let s3: S3;

  const diskAt = (n: number): string => join(directory, `disk${n}`);
  const start = () =>
    server.start(
      [
        '--config',
        join(directory, 'config.json'),
        '--disks',
        [0, 1, 2, 3, 4, 5].map(diskAt).join(),
      ],
      env,
    );
  const pids = (): number[] => [server.pid!, ...server.workers.values()];
  const descriptorsOf = (pid: number): number => readdirSync(`/proc/${pid}/fd`).length;
  const setLimits = (limitOf: (pid: number) => number): void => {
    for (const pid of pids())
      execFileSync('prlimit', [`--pid=${pid}`, `--nofile=${limitOf(pid)}:`]);
  };

  async function put(sizeBytes: number, timeoutMs = 20_000): Promise<void> {
    const [Key, Body] = [randomBytes(8).toString('hex'), randomBytes(sizeBytes)];
    await s3.putObject({ Bucket, Key, Body }, { abortSignal: AbortSignal.timeout(timeoutMs) });
    acknowledged.set(Key, Body);
  }

  async function expectServing(onlineDisks: number): Promise<void> {
    await soon(TIMEOUT_MS, async () => {
      const disks = (await server.status()).storage.flatMap((node) => node.disks);
      expect(disks.filter(({ state }) => state === 'online')).toHaveLength(onlineDisks);
      for (const sizeBytes of [8_000, 50_000, 5_000_000]) await put(sizeBytes);
    });
    await mapLimited([...acknowledged], 4, async ([Key, bytes]) => {
      const { Body } = await s3.getObject({ Bucket, Key });
      expect(bytes.equals(await Body!.transformToByteArray())).toBe(true);
    });
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-descriptors-'));
    server = new ServerProcess(join(directory, 'data'), await freePort(6));
    // Frequent snapshots make the metadata node open files often.
    writeFileSync(join(directory, 'config.json'), JSON.stringify({ snapshotLogBytes: 65_536 }));
    server.program = join(directory, 'limited.js');
    writeFileSync(
      server.program,
      `require('node:child_process').execSync('prlimit --nofile=${LIMIT} --pid=' + process.pid);
      require(${JSON.stringify(PROGRAM)});`,
    );
    await start();
    const endpoint = `http://${server.address}`;
    s3 = new S3({ endpoint, region: 'us-east-1', credentials, maxAttempts: 1 });
    await s3.createBucket({ Bucket });
  }, 2 * TIMEOUT_MS);

  afterAll(async () => {
    await server.stop('SIGKILL');
    s3.destroy();
    rmSync(directory, { recursive: true, force: true });
  });

  it(
    'serves beside idle connections to its internal ports',
    async () => {
      const sockets = [1, 2, 3, 4].flatMap((offset) =>
        Array.from({ length: 400 }, () =>
          connect(server.port + offset, '127.0.0.1').on('error', () => undefined),
        ),
      );
      await expectServing(6);
      expect((await fetch(`http://127.0.0.1:${server.port + 4}/livez`)).status).toBe(200);
      expect(Math.max(...pids().map(descriptorsOf))).toBeLessThan(LIMIT / 3);
      for (const socket of sockets) socket.destroy();
    },
    2 * TIMEOUT_MS,
  );

  it(
    'recovers from a lack of descriptors, in the same processes',
    async () => {
      const before = pids();
      const stop = new AbortController();
      const writers = [8_000, 8_000, 8_000, 50_000, 5_000_000].map(async (sizeBytes) => {
        while (!stop.signal.aborted) {
          await put(sizeBytes, 3_000).catch(() => undefined);
          await systemClock.sleep(20);
        }
      });
      try {
        for (let round = 0; round < 30; round += 1) {
          await systemClock.sleep(random.below(800));
          setLimits((pid) => (random.below(2) === 0 ? 3 : descriptorsOf(pid) + random.below(4)));
          await systemClock.sleep(random.below(500));
          setLimits(() => LIMIT);
        }
      } finally {
        stop.abort();
      }
      await Promise.all(writers);
      await expectServing(6);
      expect(pids()).toEqual(before);
      expect(await server.status()).toMatchObject({ findings: [], haltedGroups: [] });
    },
    2 * TIMEOUT_MS,
  );

  it(
    'starts with an empty mount point, and leaves it empty until the disk is declared lost',
    async () => {
      const path = diskAt(2);
      const run = (...args: string[]) => runProgram([...args, '--data', server.data], env);
      await server.stop('SIGTERM');
      renameSync(path, join(directory, 'dead'));
      mkdirSync(path);
      await start();
      await expectServing(5);
      expect(await run('status').catch(String)).toContain(`declare-lost ${path}`);
      await server.stop('SIGTERM');
      expect(readdirSync(path)).toEqual([]);
      await run('server', 'declare-lost', path);
      await start();
      await expectServing(6);
    },
    3 * TIMEOUT_MS,
  );
});
