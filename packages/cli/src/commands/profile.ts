import type { ResultOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import type { Profile } from '@azimuth/placement';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { parseProfile } from '../option-parsers';
import { renderBytes } from '../output/table';

export function profileCommand(context: CliContext): CliCommand {
  const command = new CliCommand('erasure-profile', context);
  command
    .command('show', { isDefault: true })
    .summary('show the profile, and what is left of its last change')
    .calls('GetProfile', { text: renderProgress });
  command
    .command('preview')
    .summary('show what a change of the profile would rewrite, and the free space that it needs')
    .argument('<profile>', 'data shards and parity shards, such as 4+2', parseProfile)
    .calls('PreviewProfileChange', { text: renderPreview });
  command
    .command('set')
    .summary('change the profile, and convert the stored objects')
    .description('`azimuth jobs pause convert` pauses the conversion.')
    .argument('<profile>', 'data shards and parity shards, such as 4+2', parseProfile)
    .option('--wait', 'follow the progress until all objects are converted')
    .calls('ChangeProfile', {
      progress: ({ groupsLeft, obstacle }) =>
        `${counted(groupsLeft, 'placement group')} left${waiting(obstacle)}`,
      text: ({ to }, { wait }) =>
        wait === true
          ? `the objects have the profile ${named(to)}`
          : `new objects get ${named(to)}; \`azimuth cluster erasure-profile\` shows the progress`,
    });
  return command.summary('show and change the erasure profile of large objects');
}

function renderProgress(result: ResultOf<'GetProfile'>): string[] {
  const { profile, groupsLeft, objectBytes, isPaused, obstacle } = result;
  const left = `${counted(groupsLeft, 'placement group')} with ${renderBytes(objectBytes)} of objects`;
  return [
    `profile: ${named(profile)}`,
    ...(groupsLeft === 0
      ? []
      : [`to convert: ${left}${isPaused ? ' (paused)' : waiting(obstacle)}`]),
  ];
}

function waiting(obstacle: string | null): string {
  return obstacle === null ? '' : ` (waiting: ${obstacle})`;
}

function renderPreview(result: ResultOf<'PreviewProfileChange'>): string[] {
  const { from, to, groupsLeft, objectBytes, capacityBytes, problems } = result;
  const filled = (bytes: number): string =>
    `${renderBytes(bytes)} (${Math.round((100 * bytes) / Math.max(1, capacityBytes))} %)`;
  return [
    `from ${named(from)} to ${named(to)}`,
    `to convert: ${counted(groupsLeft, 'placement group')} with ${renderBytes(objectBytes)} of objects`,
    `on the disks now: ${filled(result.usedBytes)}`,
    `afterwards: ${filled(result.afterBytes)}`,
    `meanwhile, if backups keep all old shards: ${filled(result.peakBytes)}`,
    ...problems.map((problem) => `refused: ${problem}`),
  ];
}

function named({ k, m }: Profile): string {
  return `${k}+${m}`;
}
