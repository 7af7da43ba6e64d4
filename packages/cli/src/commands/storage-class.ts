import { DEFAULT_POOL } from '@azimuth/admin';
import type { ResultOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import { RESTORE_TIERS } from '@azimuth/records';
import { STORAGE_CLASSES } from '@azimuth/s3-protocol';
import { Argument, InvalidArgumentError } from 'commander';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { parseProfile } from '../option-parsers';
import { renderTable } from '../output/table';

export function storageClassCommand(context: CliContext): CliCommand {
  const command = new CliCommand('storage-class', context);
  command
    .command('list')
    .summary('show the settings of all storage classes')
    .calls('ListStorageClasses', { text: renderClasses });
  command
    .command('set')
    .summary('change the settings of a storage class')
    .description(
      'New objects and transitions use the new settings. Stored objects keep their profile.',
    )
    .addArgument(new Argument('<class>').choices([...STORAGE_CLASSES.keys()]))
    .option(
      '--erasure-profile <k+m>',
      'data shards and parity shards of large objects',
      parseProfile,
    )
    .option('--pool <name>', `a pool in the diskPools of storage nodes, or "${DEFAULT_POOL}"`)
    .option(
      '--restore-seconds <tier=seconds,…>',
      'delays of restores: Standard=600,Bulk=3600',
      parseDelays,
    )
    .calls('SetStorageClass', {
      fields: { class: 'storageClass', erasureProfile: 'profile' },
      text: (_, { storageClass }) => `saved the settings of ${storageClass}`,
    });
  return command.summary('choose the disks and the erasure profile of each storage class');
}

function renderClasses({ classes, daySeconds }: ResultOf<'ListStorageClasses'>): string[] {
  const rows = classes.map(({ name, spread, profile: { k, m }, pool, disks, restoreSeconds }) => {
    const profile = spread === 'zones' ? `${k}+${m}` : `up to ${k}+${m}, in one zone`;
    const delays = Object.entries(restoreSeconds ?? {}).map((delay) => delay.join('='));
    return [name, profile, pool, disks, delays.join(',') || '-'];
  });
  return [
    ...renderTable(['CLASS', 'PROFILE', 'POOL', 'DISKS', 'RESTORE SECONDS'], rows),
    `a day of lifecycle rules and restores has ${counted(daySeconds, 'second')}`,
  ];
}

function parseDelays(text: string): Record<string, number> {
  const delays = text.split(',').map((part) => {
    const [, name, seconds] = /^(\w+)=(\d+)$/.exec(part) ?? [];
    const tier = RESTORE_TIERS.find((each) => each === name);
    if (tier === undefined)
      throw new InvalidArgumentError(`write TIER=SECONDS with ${RESTORE_TIERS.join(', ')}`);
    return [tier, Number(seconds)] as const;
  });
  return Object.fromEntries(delays);
}
