import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { positive } from '../option-parsers';
import { HOLD_LINE } from '../output/recovery-text';
import { renderTable, renderTime } from '../output/table';

export function jobsCommand(context: CliContext): CliCommand {
  const command = new CliCommand('jobs', context);
  command
    .command('list', { isDefault: true })
    .summary('show the jobs that can be paused, and the scans of buckets that run')
    .json()
    .calls('ListJobs', {
      text: ({ jobs, scans, isDeletionHeld }) => [
        ...(isDeletionHeld ? [HOLD_LINE] : []),
        ...renderTable(
          ['JOB', 'PAUSED UNTIL', 'WHAT IT DOES'],
          jobs.map(({ name, pausedUntilMs, purpose }) => [
            name,
            pausedUntilMs === null ? '-' : renderTime(pausedUntilMs),
            purpose,
          ]),
        ),
        ...scans.map(({ purpose, bucket, startedMs, afterKey }) => {
          const position = afterKey === null ? 'its start' : `the key ${JSON.stringify(afterKey)}`;
          return `scan ${purpose} of ${bucket}, since ${renderTime(startedMs)}, is at ${position}`;
        }),
      ],
    });
  command
    .command('pause <name>')
    .summary('pause a job on all servers')
    .option('--minutes <count>', 'until it resumes by itself, a week at most', positive, 60)
    .calls('PauseJob', {
      text: ({ untilMs }, { name }) => `${name} is paused until ${renderTime(untilMs)}`,
    });
  command
    .command('resume <name>')
    .summary('end a pause')
    .calls('ResumeJob', { text: (_, { name }) => `${name} runs again` });
  return command.summary('list, pause and resume background work');
}
