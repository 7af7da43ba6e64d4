import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import {
  assertEqualTrees,
  assertThat,
  awsCommand,
  environment,
  MIB,
  run,
  writeRandomFile,
} from '../scenario';
import type { Scenario, Target, Workplace } from '../scenario';

/**
 * Backs up a directory, then kills a second backup before it is complete. The repository must still
 * be intact. Pruning and restoring must work.
 */
export const restic: Scenario = {
  client: 'restic',
  debianPackage: 'restic',
  run: (target, workplace) => backUp(target, workplace, 'restic-bucket'),
};

function backUp(target: Target, { source, scratch }: Workplace, bucket: string): void {
  const env = resticEnvironment(target, scratch, bucket);
  const call = (...args: string[]): string => run('restic', ['--quiet', ...args], env);
  call('init');
  call('backup', source);
  killHalfWay(env, scratch);
  // The lock of a recently killed process does not always count as stale.
  call('unlock', '--remove-all');
  call('check', '--read-data');
  call('forget', '--keep-last', '1', '--prune');
  call('check', '--read-data');
  const back = join(scratch, 'back');
  call('restore', 'latest', '--target', back);
  assertEqualTrees(source, join(back, source));
}

/** The restic scenario in a bucket with Object Lock, where a deletion only adds a delete marker. */
export const lockedRestic: Scenario = {
  ...restic,
  run(target, workplace) {
    const bucket = 'restic-locked';
    const api = (...args: string[]): string =>
      awsCommand(target)('s3api', ...args, '--bucket', bucket);
    api('create-bucket', '--object-lock-enabled-for-bucket');
    const lock = 'ObjectLockEnabled=Enabled,Rule={DefaultRetention={Mode=GOVERNANCE,Days=1}}';
    api('put-object-lock-configuration', '--object-lock-configuration', lock);
    backUp(target, workplace, bucket);
    assertThat(
      api('get-object-retention', '--key', 'repository/config').includes('GOVERNANCE'),
      'a lock',
    );
  },
};

export function resticEnvironment(
  target: Target,
  scratch: string,
  bucket: string,
): NodeJS.ProcessEnv {
  return {
    RESTIC_REPOSITORY: `s3:${target.endpoint}/${bucket}/repository`,
    RESTIC_PASSWORD: 'a password for a test',
    RESTIC_CACHE_DIR: join(scratch, 'cache'),
    AWS_ACCESS_KEY_ID: target.accessKey,
    AWS_SECRET_ACCESS_KEY: target.secretKey,
  };
}

/** Backs up new data with limited speed, and kills the backup before it can finish. */
function killHalfWay(env: NodeJS.ProcessEnv, scratch: string): void {
  const more = join(scratch, 'more');
  writeRandomFile(join(more, 'large'), 64 * MIB);
  const backup = ['restic', '--quiet', '--limit-upload', '8192', 'backup', more];
  const { signal, status } = spawnSync('timeout', ['--signal=KILL', '1.5', ...backup], {
    env: environment(env),
    stdio: 'ignore',
  });
  assertThat(signal === 'SIGKILL' || status === 137, 'the backup was over before it was killed');
}
