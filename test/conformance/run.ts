/**
 * Acceptance tests with real S3 clients from Debian packages. Starts its own cluster, or uses
 * `--endpoint`. Each client performs typical tasks, and the test compares every byte. Clients that
 * are not installed are reported and skipped.
 *
 * Usage: npm run suite clients [-- --endpoint URL --access-key KEY --secret-key KEY] [--small]
 *        [--only NAME,NAME]
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { startDevCluster } from '@azimuth/testkit';

import { namedChoices } from '../options/named-choices';
import { awsApi } from './debian/aws-api';
import { awsS3 } from './debian/aws-cli';
import { awsRetention } from './debian/aws-retention';
import { duplicity } from './debian/duplicity';
import { gitAnnex } from './debian/git-annex';
import { minioClient } from './debian/minio-client';
import { rclone } from './debian/rclone';
import { lockedRestic, restic } from './debian/restic';
import { s3cmd } from './debian/s3cmd';
import { s3fs } from './debian/s3fs';
import { isInstalled, writeSourceFiles } from './scenario';
import type { Scenario, Target } from './scenario';

interface NamedScenario {
  readonly name: string;
  readonly scenario: Scenario;
}

const SCENARIOS: readonly NamedScenario[] = [
  { name: 'aws-s3', scenario: awsS3 },
  { name: 'aws-api', scenario: awsApi },
  { name: 'aws-retention', scenario: awsRetention },
  { name: 'mc', scenario: minioClient },
  { name: 'rclone', scenario: rclone },
  { name: 's3cmd', scenario: s3cmd },
  { name: 'restic', scenario: restic },
  { name: 'restic-locked', scenario: lockedRestic },
  { name: 's3fs', scenario: s3fs },
  { name: 'git-annex', scenario: gitAnnex },
  { name: 'duplicity', scenario: duplicity },
];

const { values } = parseArgs({
  options: {
    endpoint: { type: 'string' },
    'access-key': { type: 'string' },
    'secret-key': { type: 'string' },
    small: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
});

function runScenarios(wanted: readonly NamedScenario[], target: Target): number {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-clients-'));
  let failed = 0;
  try {
    const source = join(directory, 'source');
    writeSourceFiles(source, !values.small);
    for (const { name, scenario } of wanted) {
      if (!runScenario(name, scenario, target, { source, directory })) failed += 1;
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return failed;
}

function runScenario(
  name: string,
  scenario: Scenario,
  target: Target,
  { source, directory }: { readonly source: string; readonly directory: string },
): boolean {
  if (!isInstalled(scenario.client)) {
    const install = `apt-get install ${scenario.debianPackage}`;
    process.stdout.write(`SKIP ${name}: not installed (${install})\n`);
    return true;
  }
  const scratch = join(directory, name);
  mkdirSync(scratch);
  const startedMs = performance.now();
  try {
    scenario.run(target, { source, scratch });
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    process.stdout.write(`PASS ${name} (${seconds} s)\n`);
    return true;
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    process.stdout.write(`FAIL ${name}: ${String(error)}\n${stdout}\n${stderr}\n`);
    return false;
  }
}

async function main(): Promise<void> {
  const names = values.only?.split(',');
  const wanted = names?.flatMap((name) => namedChoices('only', name, SCENARIOS)) ?? SCENARIOS;
  if (values.endpoint !== undefined) {
    const accessKey = values['access-key'] ?? '';
    const secretKey = values['secret-key'] ?? '';
    process.exitCode = runScenarios(wanted, { endpoint: values.endpoint, accessKey, secretKey });
    return;
  }
  // git-annex needs Signature Version 2.
  const cluster = await startDevCluster({ args: ['--allow-signature-v2'] });
  try {
    process.exitCode = runScenarios(wanted, cluster);
  } finally {
    await cluster.stop();
  }
}

main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
