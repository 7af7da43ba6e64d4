/** `dev-1.0.tar.gz` was written by `azimuth dev` of release 1.0. Its certificates are left out. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { GetObjectCommand } from '@aws-sdk/client-s3';
import type { DevCluster } from '@azimuth/testkit';
import { runProgram, startDevCluster } from '@azimuth/testkit';

import { makeClient } from '../workload';

/** Object sizes that are stored inline, replicated and erasure-coded. */
const SIZES_BYTES = [100, 10_000, 140_000];

const directory = mkdtempSync(join(tmpdir(), 'azimuth-dev-upgrade-'));
let cluster: DevCluster;

afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function expectObjects(): Promise<void> {
  const client = makeClient(cluster, 10);
  for (const size of SIZES_BYTES) {
    const { Body } = await client.send(new GetObjectCommand({ Bucket: 'old', Key: `${size}` }));
    expect(await Body!.transformToString()).toBe(Buffer.alloc(size, '1.0').toString());
  }
  client.destroy();
}

it('opens a development cluster of 1.0 with its nodes and objects, and again after a crash', async () => {
  execFileSync('tar', ['-xzf', join(__dirname, '../../formats/dev-1.0.tar.gz'), '-C', directory]);
  const adminFile = join(directory, 'us-east-1', 'admin', 'config.json');
  mkdirSync(dirname(adminFile), { recursive: true });
  writeFileSync(adminFile, '{"tlsDirectory":"stale"}');
  cluster = await startDevCluster({ directory });
  await expectObjects();
  expect(await runProgram(['metadata', 'list', '--config', adminFile])).toContain('a-metadata-1');
  await cluster.killEverything();

  cluster = await startDevCluster({ directory });
  await cluster.waitUntilProtected(90_000);
  const { metadata, storage } = await cluster.status();
  expect(metadata.map(({ nodeId }) => nodeId)).toEqual([
    'a-metadata-1',
    'b-metadata-1',
    'c-metadata-1',
  ]);
  expect(storage).toHaveLength(6);
  await cluster.zone('kill', 'a');
  await expectObjects();
}, 300_000);
