import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { counted, StoreError } from '@azimuth/common';
import { verifyTrail } from '@azimuth/reports';
import { Option } from 'commander';

import type { AdminSession } from '../../admin-session';
import type { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { numberWhere } from '../../option-parsers';
import { renderTime } from '../../output/table';

const FILE_BYTES_MAX = 64 * 1024 * 1024;
const TRAIL_IS_OFF = 'the trail is off; pass --until to check the time when it was on';

const time = numberWhere(Number.isFinite, 'write a time such as 2026-12-01T08:00Z', Date.parse);

interface VerifyValues {
  readonly directory: string;
  readonly since?: number;
  readonly until?: number;
}

export function addAuditTrail(audit: CliCommand, context: CliContext): void {
  const trail = audit
    .command('trail')
    .summary('record the requests to S3, IAM, STS and KMS, as CloudTrail does');
  trail
    .command('set')
    .summary('turn the trail on, or change it')
    .addOption(
      new Option('--bucket <name>', 'deliver to this bucket').conflicts(['directory', 'target']),
    )
    .addOption(
      new Option('--directory <path>', 'write files on the machine of each gateway')
        .argParser((path) => resolve(path))
        .conflicts('target'),
    )
    .option('--target <name>', 'send to a notification target, such as a webhook')
    .choice('--data-events <which>', 'requests for objects', ['none', 'writes', 'all'], 'none')
    .calls('SetAuditTrail', {
      text: (_, { dataEvents = '' }) => `the audit trail is on; data events: ${dataEvents}`,
    });
  trail
    .command('remove')
    .summary('turn the trail off')
    .calls('RemoveAuditTrail', { text: () => 'the audit trail is off' });
  trail
    .command('verify <directory>')
    .summary('check that the trail runs, and that no file is missing or changed in a copy of it')
    .option('--since <time>', 'earlier files may have expired', time)
    .option('--until <time>', 'later files are not in the copy', time)
    .runs((admin, values: VerifyValues) => verify(admin, values, context));
}

async function verify(admin: AdminSession, values: VerifyValues, { print }: CliContext) {
  const { directory, since = 0, until = Infinity } = values;
  if (!existsSync(directory)) throw new StoreError('NOT_FOUND', { directory });
  const isExpected = (timeMs: number): boolean => timeMs >= since && timeMs <= until;
  // Before the probe, because the copy cannot have the files that are written meanwhile.
  const chains = new Map(await admin.call('ListAuditTrailChains', {}));
  const { events, problems: faults } = verifyTrail(readFiles(directory), chains, isExpected);
  const stops = await admin.call('ProbeAuditTrail', { sinceMs: since, untilMs: values.until });
  const problems = [...faults, ...(stops ?? (until === Infinity ? [TRAIL_IS_OFF] : []))];
  for (const [id, { length, timeMs, isClosed }] of chains) {
    const note = timeMs > until ? '; its end is after --until and was not checked' : '';
    if (timeMs >= since)
      print(
        `${id}: ${counted(length, 'file')} until ${renderTime(timeMs)}, ${isClosed ? 'closed' : 'open (its gateway runs, or has crashed)'}${note}`,
      );
  }
  for (const problem of problems) print(problem);
  print(`${counted(events, 'event')}, ${counted(problems.length, 'problem')}`);
  if (problems.length > 0) process.exitCode = 1;
}

function* readFiles(directory: string): Generator<readonly [string, string]> {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!/\.json(?:\.gz)?$/.test(name)) continue;
    let content: Buffer = readFileSync(join(directory, name));
    try {
      if (name.endsWith('.gz')) content = gunzipSync(content, { maxOutputLength: FILE_BYTES_MAX });
    } catch {
      // The check reports it as no file of the trail.
    }
    yield [name, content.toString()];
  }
}
