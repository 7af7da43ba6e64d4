/** Three real servers that reach each other over IPv6. One has workers and no SSE4.1. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { sendHttp, systemClock, systemNetwork, systemRandom } from '@azimuth/common';

import { Site, ZONES } from '../../operator-errors/site';
import type { Zone } from '../../operator-errors/site';
import { soon } from '../eventually';

const TIMEOUT_MS = 60_000;
const Bucket = 'machines';
const Body = randomBytes(1_500_000);
const directory = mkdtempSync(join(tmpdir(), 'azimuth-machines-'));
const site = new Site(directory, systemRandom);

jest.setTimeout(300_000);

function start(zone: Zone, ...more: string[]): Promise<void> {
  // The IPv6 address is deliberately spelled differently from `--host`.
  const peers = zone === 'a' ? [] : ['--join', `[0:0::1]:${site.server('a').port}`];
  const args = ['--zone', zone, '--host', '::1', '--listen-host', '::', ...peers, ...more];
  return site.server(zone).start(args, site.env);
}

beforeAll(async () => {
  await site.readdress();
  site.server('b').nodeOptions = ['--no-enable-sse4-1'];
  await start('a');
  await Promise.all([start('b', '--workers', '2'), start('c')]);
  await site.waitUntilProtected();
  await site.client('b').createBucket({ Bucket });
});

afterAll(async () => {
  await Promise.all(ZONES.map((zone) => site.server(zone).stop('SIGKILL')));
  rmSync(directory, { recursive: true, force: true });
});

it('warns once about the processor, whatever the number of workers', () => {
  const warnings = (zone: Zone) => site.server(zone).output.split('no WebAssembly SIMD').length - 1;
  expect(ZONES.map(warnings)).toEqual([0, process.arch === 'x64' ? 1 : 0, 0]);
});

it.each([
  ['127.0.0.0/8', [200, 403]],
  ['::1/128', [403, 200]],
])('aws:SourceIp %s tells the IPv4 and IPv6 clients of one port apart', async (range, expected) => {
  const Statement = {
    Effect: 'Allow',
    Principal: '*',
    Action: 's3:ListBucket',
    Resource: `arn:aws:s3:::${Bucket}`,
    Condition: { IpAddress: { 'aws:SourceIp': range } },
  };
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement });
  await site.client('b').putBucketPolicy({ Bucket, Policy });
  for (const zone of ZONES) {
    const list = (host: string) =>
      sendHttp(`http://${host}:${site.server(zone).port}/${Bucket}`, {
        network: systemNetwork,
        clock: systemClock,
        timeoutMs: TIMEOUT_MS,
      });
    await soon(TIMEOUT_MS, async () => {
      const responses = await Promise.all(['127.0.0.1', '[::1]'].map(list));
      expect(responses.map(({ status }) => status)).toEqual(expected);
    });
  }
});

it('each kind of processor decodes what the other has encoded', async () => {
  const algorithms = ['CRC64NVME', 'CRC32', 'CRC32C', 'SHA256'] as const;
  const zones = ['a', 'b'] as const;
  const keys = await Promise.all(
    zones.flatMap((zone) =>
      algorithms.map(async (ChecksumAlgorithm) => {
        const Key = `${zone}/${ChecksumAlgorithm}`;
        const { ETag } = await site
          .client(zone)
          .putObject({ Bucket, Key, Body, ChecksumAlgorithm });
        expect(ETag).toBe(`"${createHash('md5').update(Body).digest('hex')}"`);
        return Key;
      }),
    ),
  );
  await site.server('c').stop('SIGKILL');
  for (const zone of zones) {
    for (const Key of keys) {
      await soon(TIMEOUT_MS, async () => {
        const object = await site.client(zone).getObject({ Bucket, Key });
        expect(Body.equals(await object.Body!.transformToByteArray())).toBe(true);
      });
    }
  }
});
