import type { InputOf } from '@azimuth/admin';

import type { CliCommand } from '../../cli-command';
import { renderTable } from '../../output/table';
import { readSecretKey, SECRET_KEY_FILE } from '../../secret-key';

const SECRET_KEY_VARIABLE = 'AZIMUTH_TARGET_SECRET_KEY';

interface SetValues extends Omit<InputOf<'SetReplicationTarget'>, 'region' | 'secretKey'> {
  readonly targetRegion: string;
  readonly secretKeyFile?: string;
}

export function addTargetCommands(role: CliCommand): void {
  const kinds = 'azimuth, the default of a new target, keeps ids and times; s3 is any other store';
  const target = role
    .command('target')
    .summary('buckets in other regions that the rules of a bucket may copy to');
  target
    .command('set')
    .summary('add or replace a target')
    .description(
      'Lets the replication rules of a bucket copy to a bucket in another region. The secret key ' +
        `comes from ${SECRET_KEY_VARIABLE} or a file, and is stored encrypted.`,
    )
    .argument('<bucket>', 'bucket in this region')
    .argument('<destination>', 'bucket in the other region; the name can be the same')
    .requiredOption('--endpoint <url>', 'S3 endpoint of the other region')
    .requiredOption('--target-region <name>', 'name of the other region')
    .requiredOption('--access-key <key>', 'access key of a replication user in the other region')
    .option(...SECRET_KEY_FILE)
    .choice('--kind <kind>', kinds, ['azimuth', 's3'])
    .runs(async (admin, { targetRegion: region, secretKeyFile, ...rest }: SetValues) => {
      const secretKey = readSecretKey(secretKeyFile, SECRET_KEY_VARIABLE, role.context);
      const done = `bucket ${rest.bucket}: rules may copy to ${rest.destination} at ${rest.endpoint}`;
      await admin.call(
        'SetReplicationTarget',
        { ...rest, region, secretKey },
        { text: () => done },
      );
    });
  target
    .command('list <bucket>')
    .summary('list the targets of a bucket')
    .json()
    .calls('ListReplicationTargets', {
      text: (all) =>
        renderTable(
          ['DESTINATION', 'REGION', 'ENDPOINT', 'KIND', 'ACCESS KEY'],
          all.map((one) => [one.destination, one.region, one.endpoint, one.kind, one.accessKey]),
        ),
    });
  target
    .command('remove <bucket> <destination>')
    .summary('remove a target that no rule uses')
    .calls('RemoveReplicationTarget', {
      text: (_, { bucket, destination }) =>
        `bucket ${bucket}: the target ${destination} is removed`,
    });
}
