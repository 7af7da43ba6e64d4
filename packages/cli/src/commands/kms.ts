import type { ResultOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import { readKeyringIn } from '@azimuth/server';

import type { Output } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderBytes, renderColumns, renderTable } from '../output/table';
import { FROM, ID, keysOf } from './backup';
import type { Choice } from './backup';

/** `azimuth kms`: operator commands for the built-in KMS. Tenants use `aws kms` instead. */
export function kmsCommand(context: CliContext): CliCommand {
  const kms = new CliCommand('kms', context);
  kms
    .command('list')
    .description('list the keys of all accounts')
    .calls('ListKeys', { text: renderKeys });
  kms
    .command('impact <key>')
    .description('count the data that would be lost with a key; reads all versions')
    .json()
    .calls('GetKeyImpact', { text: renderImpact });
  kms
    .command('rotate <key>')
    .description('give a key new material; `rewrap` then moves existing data to it')
    .calls('RotateKey', {
      text: ({ keyId, versions }) => `${keyId} has ${counted(versions, 'version')}`,
    });
  kms
    .command('rewrap [bucket]')
    .description('rotate the bucket keys and re-wrap all data keys; default: all buckets')
    .calls('RewrapDataKeys', conversion('re-wrapped'));
  kms
    .command('reset-policy <key>')
    .description('replace the policy of a key with the default, which lets its account decide')
    .calls('ResetKeyPolicy', {
      text: ({ keyId, accountId }) => `${keyId} has the default policy of the account ${accountId}`,
    });
  kms
    .command('enable <key>')
    .description('enable a key, and cancel its deletion')
    .calls('EnableKey', { text: ({ keyId }) => `${keyId} is enabled` });
  kms
    .command('prune [ids...]')
    .description('remove invalid records from the keyring; default: those without key material')
    .calls('PruneKeyring', {
      text: ({ removed, kept }) => [
        `removed ${counted(removed, 'record')}`,
        ...kept.map(
          (id) => `kept ${JSON.stringify(id)}, which may encrypt data; name it to remove it`,
        ),
      ],
    });
  addRootKeyCommands(kms);
  return kms.summary('list, rotate and restore the keys that encrypt objects');
}

function addRootKeyCommands(kms: CliCommand): void {
  kms
    .command('reseal')
    .description(
      're-encrypt all secrets with the first root key of the settings, so that the others can go',
    )
    .runs((admin) =>
      admin.call(
        'ResealSecrets',
        { fingerprint: [...admin.rootKeys().keys()][0] },
        {
          text: ({ count, fingerprint }) => [
            `re-encrypted ${counted(count, 'secret')} with the root key ${fingerprint}`,
            'Sessions that began before end when the servers no longer have the other keys.',
          ],
        },
      ),
    );
  kms
    .command('rotate-token-key')
    .description('replace the key of session tokens; all sessions end at once')
    .calls('RotateTokenKey', {
      text: ({ removed }) =>
        `removed ${counted(removed, 'token key')}; the next session gets a new one`,
    });
  const restore = kms.command('restore');
  restore
    .description('add the keys of a backup that the keyring lacks')
    .option(...FROM)
    .option(...ID)
    .runs(async (admin, { from, id }: Choice) => {
      const signed = from && (await readKeyringIn({ from, id }, keysOf(restore), kms.context));
      await admin.call(
        'RestoreKeyring',
        { id, ...signed },
        {
          text: ({ arns }) => [
            `restored ${counted(arns.length, 'key')}; \`aws kms enable-key\` enables them`,
            ...arns,
          ],
        },
      );
    });
}

export function encryptCommand(context: CliContext): CliCommand {
  return new CliCommand('encrypt', context)
    .summary('encrypt the versions of a bucket that are stored in plaintext')
    .description(
      'The curator rewrites them with SSE-S3 while clients go on. Ids, times, ETags and locks ' +
        'stay. The work continues when you stop the command; run it again to see the progress.',
    )
    .argument('<bucket>')
    .calls('EncryptBucket', conversion('encrypted'));
}

function conversion(verb: string): Output<'EncryptBucket' | 'RewrapDataKeys'> {
  return {
    progress: ({ bucket, total, seen, changed, failed, reason }) =>
      `${bucket}: ${seen} of ${counted(Math.max(seen, total), 'version')} seen, ` +
      `${changed} ${verb}, ${failed} failed${reason === undefined ? '' : ` (${reason})`}`,
    share: ({ seen, total }) => seen / total,
    text: () => [],
    exitCode: ({ failed }) => (failed > 0 ? 1 : 0),
  };
}

function renderKeys(keys: ResultOf<'ListKeys'>): string[] {
  return renderColumns(keys, {
    KEY: ({ keyId }) => keyId,
    ACCOUNT: ({ accountId }) => accountId,
    STATE: ({ state }) => state,
    MATERIAL: ({ externalKey, versions }) => externalKey ?? counted(versions, 'version'),
    DESCRIPTION: ({ description }) => JSON.stringify(description),
  });
}

function renderImpact({ buckets, isHeld }: ResultOf<'GetKeyImpact'>): string[] {
  const held = isHeld
    ? ['a hold or a recovery window needs this key; kept versions are not counted']
    : [];
  if (buckets.length === 0) return isHeld ? held : ['no stored version needs this key'];
  const bytes = buckets.reduce((sum, each) => sum + each.bytes, 0);
  return [
    ...renderTable(
      ['BUCKET', 'VERSIONS', 'LOCKED', 'BYTES'],
      buckets.map((each) => [each.bucket, each.versions, each.lockedVersions, each.bytes]),
    ),
    `without this key, nobody could read ${renderBytes(bytes)} in ${counted(buckets.length, 'bucket')}`,
    ...held,
  ];
}
