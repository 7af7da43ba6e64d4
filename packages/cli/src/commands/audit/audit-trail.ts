import { resolve } from 'node:path';

import { verifyTrailCopy } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import { Option } from 'commander';

import type { AdminSession } from '../../admin-session';
import type { CliCommand } from '../../cli-command';
import { numberWhere } from '../../option-parsers';
import { renderTime } from '../../output/table';

const time = numberWhere(Number.isFinite, 'write a time such as 2026-12-01T08:00Z', Date.parse);

interface VerifyValues {
  readonly directory: string;
  readonly since?: number;
  readonly until?: number;
}

export function addAuditTrail(audit: CliCommand): void {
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
      new Option('--directory <path>', 'write files on the machine of each gateway; needs --data')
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
    .runs(verify);
}

async function verify(admin: AdminSession, values: VerifyValues): Promise<void> {
  const { directory, since: sinceMs, until: untilMs } = values;
  const result = await verifyTrailCopy(admin.context.files, admin.api, directory, {
    sinceMs,
    untilMs,
  });
  const { events, chains, problems } = result;
  const ends = [...chains].map(([id, { length, timeMs, isClosed }]) => {
    const state = isClosed ? 'closed' : 'open (its gateway runs, or has crashed)';
    const isLater = timeMs > (untilMs ?? Infinity);
    const note = isLater ? '; its end is after --until and was not checked' : '';
    return `${id}: ${counted(length, 'file')} until ${renderTime(timeMs)}, ${state}${note}`;
  });
  const total = `${counted(events, 'event')}, ${counted(problems.length, 'problem')}`;
  await admin.show([{ events, chains: [...chains], problems }], () => [
    ...ends,
    ...problems,
    total,
  ]);
  if (problems.length > 0) admin.context.setExitCode(1);
}
