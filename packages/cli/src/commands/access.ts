import type { InputOf, ResultOf } from '@azimuth/admin';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderColumns, renderTime } from '../output/table';

const SUBJECT = ['--subject <sub>', 'of a role, only this OpenID Connect subject'] as const;

export function accessCommand(context: CliContext): CliCommand {
  const command = new CliCommand('access', context);
  command
    .command('revoke <principal>')
    .summary('end all access of a principal, and all that derives from it')
    .description(
      'Name an access key id, the ARN or unique id of a user or role, or `root`. This ends its keys, ' +
        'sessions, presigned URLs and open requests, and the keys and trust policies that it created.',
    )
    .option('--since <time>', 'spare what it created for others before this time')
    .option(...SUBJECT)
    .option('--dry-run', 'list what would be revoked')
    .option('--yes', 'confirm the revocation of a root without --since')
    .calls('RevokePrincipal', { text: describeRevocation });
  command
    .command('reinstate <principal>')
    .summary('let a revoked principal use new credentials')
    .option(...SUBJECT)
    .option('--undo', 'the revocation was a mistake: make the old credentials valid again too')
    .option('--since <time>', 'with --undo: all revocations since this time, not only the last')
    .calls('ReinstatePrincipal', {
      text: ({ name }, { undo }) =>
        `reinstated ${name}; ${undo === true ? 'the revocation is undone' : 'it needs new credentials, with a new access key id'}`,
    });
  command
    .command('list')
    .summary('show the revoked principals')
    .calls('ListRevocations', { text: renderRevocations });
  command
    .command('check')
    .summary('find stored policies that rely on a condition key that is never supplied')
    .calls('ListFailOpenPolicies', {
      text: ({ policies, isTruncated }) => [
        ...policies.map(({ holder, key }) => `${holder}: ${key} is never supplied`),
        `policies that allow more than they say: ${isTruncated ? 'over ' : ''}${policies.length}`,
      ],
      exitCode: ({ policies }) => (policies.length === 0 ? 0 : 1),
    });
  return command.summary('revoke the access of a principal, and check policies');
}

function describeRevocation(
  { id, name, ownKeyIds, derivedKeys, derivedRoles, untraced }: ResultOf<'RevokePrincipal'>,
  { dryRun }: InputOf<'RevokePrincipal'>,
): string[] {
  return [
    `${dryRun === true ? 'would revoke' : 'revoked'} ${name} (${id}), with all its sessions`,
    ...ownKeyIds.map((keyId) => `  its key ${keyId}`),
    ...derivedKeys.map(
      ({ accessKeyId, holder }) => `  the derived key ${accessKeyId} of ${holder}`,
    ),
    ...derivedRoles.map((arn) => `  the trust policy of ${arn}`),
    ...untraced.map((each) => `check by hand, because its creator is unknown: ${each}`),
    'settings that it has changed stay in force; see docs/operations/revocation.md',
  ];
}

function renderRevocations(records: ResultOf<'ListRevocations'>): readonly string[] {
  if (records.length === 0) return ['no principal has been revoked'];
  return renderColumns(records, {
    PRINCIPAL: ({ name }) => name,
    ID: ({ id }) => id,
    STATE: ({ isSuspended }) => (isSuspended ? 'suspended' : 'reinstated'),
    REVOKED: ({ revocations }) =>
      revocations
        .map(({ revokedMs, isUndone }) => renderTime(revokedMs) + (isUndone ? ' (undone)' : ''))
        .join(', '),
  });
}
