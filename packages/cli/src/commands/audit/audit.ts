import { counted, dictionaryOf, StoreError, writeDurably } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { baselineSchema, SEVERITIES } from '@azimuth/jobs';
import type { AuditedBucket, Baseline } from '@azimuth/jobs';
import { InvalidArgumentError } from 'commander';
import * as z from 'zod';

import type { AdminSession } from '../../admin-session';
import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { renderBucketAudit } from '../../output/bucket-audit';
import { renderTime } from '../../output/table';
import { addAuditTrail } from './audit-trail';

const anchorsSchema = dictionaryOf(z.string(), z.object({ length: z.int(), hash: z.string() }));

const BASELINE = [
  '--baseline <file>',
  'JSON file with the settings that buckets must have',
] as const;

interface AuditValues {
  readonly name: string[];
  readonly baseline?: Baseline;
  readonly failOn: (typeof SEVERITIES)[number];
}

/** `azimuth audit`: bucket access audits, and the audit trail of Object Lock decisions. */
export function auditCommand(context: CliContext): CliCommand {
  const audit = new CliCommand('audit', context);
  audit
    .command('buckets [name...]')
    .summary('check all buckets; with names, also show who may reach them')
    .option(...BASELINE, (file) => readBaseline(context.files, file))
    .json('print one line of JSON for each bucket')
    .choice('--fail-on <severity>', 'exit with 1 from this severity on', SEVERITIES, 'high')
    .runs(auditBuckets);
  const report = audit
    .command('report')
    .summary('write the audit of all buckets to a bucket every day');
  report
    .command('set <bucket>')
    .summary('begin the reports')
    .option(...BASELINE, (file) => readBaseline(context.files, file))
    .calls('SetAuditReport', {
      text: (_, { bucket }) =>
        `a gateway writes the report to s3://${bucket}/bucket-audit/ now, and then daily`,
    });
  report
    .command('remove')
    .summary('end the reports')
    .calls('RemoveAuditReport', { text: () => 'no more reports are written' });
  addAuditTrail(audit);
  audit
    .command('verify')
    .summary('check that no lock was broken and no decision was changed')
    .description(
      'Checks the hash chain of every index group, each decision, and that every version under ' +
        'COMPLIANCE retention still exists. The exit code is 1 when a check fails.',
    )
    .option('--anchors <file>', 'check against the hashes in this file, then save the latest ones')
    .runs(verifyLocks);
  audit
    .command('log')
    .summary('print the decisions of Object Lock, one line of JSON each')
    .argument('[bucket]', 'default: all buckets, also deleted ones')
    .calls('ListLockDecisions', { progress: (decision) => decision, mustArrive: true });
  return audit.summary(
    'check the settings of buckets, the requests, and the decisions of Object Lock',
  );
}

function readBaseline(files: FileSystem, file: string): Baseline {
  try {
    return baselineSchema.parse(JSON.parse(files.readFileSync(file).toString()));
  } catch (error) {
    throw new InvalidArgumentError(
      error instanceof z.ZodError ? z.prettifyError(error) : String(error),
    );
  }
}

function auditBuckets(admin: AdminSession, { name: names, baseline, failOn }: AuditValues) {
  const failing = SEVERITIES.slice(0, SEVERITIES.indexOf(failOn) + 1);
  const fails = ({ findings }: AuditedBucket): boolean =>
    findings.some(({ severity }) => failing.includes(severity));
  const input = { names, baseline };
  return admin.call('AuditBuckets', input, {
    text: (buckets) => renderBucketAudit(buckets, names.length > 0),
    json: (buckets) => buckets,
    exitCode: (buckets) => (buckets.some(fails) ? 1 : 0),
    mustArrive: true,
  });
}

async function verifyLocks(admin: AdminSession, { anchors: file }: { readonly anchors?: string }) {
  const { files } = admin.context;
  const isNew = file !== undefined && !files.existsSync(file);
  const input = { anchors: file === undefined || isNew ? [] : readAnchors(files, file) };
  // The anchors file holds audit trail hashes from earlier runs. Warn if it is missing, because a
  // typo or a missing mount would otherwise pass for a first run.
  if (isNew)
    await admin.show([], () => `${file} does not exist, so no earlier anchors are compared`);
  const result = await admin.call('VerifyLockTrail', input, {
    progress: (step) => {
      if ('problem' in step) return step.problem;
      if ('hash' in step)
        return `${step.group}: ${counted(step.length, 'decision')}, last hash ${step.hash || 'none'}`;
      const { timeMs, keptUntilMs } = step.recovery;
      return `${step.group}: a recovery at ${renderTime(timeMs)} may have undone the decisions since ${renderTime(keptUntilMs)}`;
    },
    text: ({ problems }) =>
      problems === 0 ? 'the lock trail is intact' : `found ${counted(problems, 'problem')}`,
    exitCode: ({ problems }) => (problems > 0 ? 1 : 0),
  });
  if (result.problems > 0 || file === undefined) return;
  const ends = Object.fromEntries(result.anchors.map(({ group, ...end }) => [group, end]));
  writeDurably(files, file, `${JSON.stringify(ends)}\n`);
}

function readAnchors(files: FileSystem, file: string) {
  try {
    const ends = anchorsSchema.parse(JSON.parse(files.readFileSync(file).toString()));
    return Object.entries(ends).map(([group, end]) => ({ group, ...end }));
  } catch (error) {
    const reason = `cannot read the anchors in ${file}`;
    throw new StoreError('INVALID_ARGUMENT', { reason }, error);
  }
}
