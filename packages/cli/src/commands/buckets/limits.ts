import { counted } from '@azimuth/common';

import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { bytesOf, numberWhere, positive } from '../../option-parsers';
import { renderBytes, renderColumns, renderTable } from '../../output/table';

const ACCOUNT = ['--account', 'the name is the id of an account, not a bucket'] as const;

const size = numberWhere(Number.isSafeInteger, 'write a size such as 500GiB or 2TB', (text) =>
  Math.floor(bytesOf(text)),
);

export function quotaCommand(context: CliContext): CliCommand {
  const quota = new CliCommand('quota', context);
  quota
    .command('set <name>')
    .summary('set or replace a quota')
    .option(...ACCOUNT)
    .option('--size <bytes>', 'of all versions and open uploads, such as 500GiB or 2TB', size)
    .option('--versions <count>', 'objects, older versions and delete markers', positive)
    .calls('SetQuota', {
      fields: { size: 'bytes' },
      text: (_, { name }) => `set the quota of ${name}`,
    });
  quota
    .command('remove <name>')
    .summary('remove a quota')
    .option(...ACCOUNT)
    .calls('RemoveQuota', { text: (_, { name }) => `${name} has no quota` });
  quota
    .command('list')
    .summary('show the usage and the quotas of all accounts and buckets')
    .json()
    .calls('ListQuotas', {
      text: (entries) =>
        renderTable(
          ['ACCOUNT', 'BUCKET', 'SIZE', 'LIMIT', 'VERSIONS', 'LIMIT', 'IN WINDOW', 'METADATA'],
          entries.map(
            ({
              accountId,
              bucket,
              bytes,
              versions,
              kept,
              metadataBytes = 0,
              isExact,
              quota: limits,
            }) => [
              accountId,
              bucket,
              isExact ? renderBytes(bytes + kept.bytes) : 'counting',
              renderLimit(limits?.bytes),
              versions + kept.versions,
              limits?.versions ?? '-',
              kept.versions === 0 ? '-' : renderBytes(kept.bytes),
              metadataBytes === 0 ? '-' : renderBytes(metadataBytes),
            ],
          ),
        ),
    });
  quota
    .command('recount <bucket>')
    .summary('count every version and part, and compare with the counters')
    .calls('RecountUsage', {
      text: ({ counted: found, metered, agrees }) =>
        agrees
          ? `${renderAmount(found)}; the counters agree`
          : `${renderAmount(found)}, but the counters said ${renderAmount(metered)}; the bytes are corrected`,
      exitCode: ({ agrees }) => (agrees ? 0 : 1),
    });
  return quota.summary('limit the bytes and versions of buckets and accounts');
}

export function rateLimitCommand(context: CliContext): CliCommand {
  const rateLimit = new CliCommand('rate-limit', context);
  rateLimit
    .command('set <name>')
    .summary('set or replace a rate limit')
    .option(...ACCOUNT)
    .option('--requests <count>', 'requests a second at each gateway', positive)
    .option('--bytes <size>', 'bytes of objects a second at each gateway, such as 50MiB', (text) =>
      positive(String(size(text))),
    )
    .calls('SetRateLimit', {
      fields: { requests: 'requestsPerSecond', bytes: 'bytesPerSecond' },
      text: (_, { name }) => `set the rate limit of ${name}; each gateway applies it by itself`,
    });
  rateLimit
    .command('remove <name>')
    .summary('remove a rate limit')
    .option(...ACCOUNT)
    .calls('RemoveRateLimit', { text: (_, { name }) => `${name} has no rate limit` });
  rateLimit
    .command('list')
    .summary('show the rate limits of all accounts and buckets')
    .json()
    .calls('ListRateLimits', {
      text: (entries) =>
        renderColumns(entries, {
          ACCOUNT: ({ accountId }) => accountId,
          BUCKET: ({ bucket }) => bucket,
          'REQUESTS/S': ({ requestsPerSecond }) => requestsPerSecond ?? '-',
          'BYTES/S': ({ bytesPerSecond }) => renderLimit(bytesPerSecond),
        }),
    });
  return rateLimit.summary('limit the requests and bytes a second of buckets and accounts');
}

function renderLimit(bytes: number | undefined): string {
  return bytes === undefined ? '-' : renderBytes(bytes);
}

function renderAmount({ bytes, versions }: Readonly<Record<'bytes' | 'versions', number>>): string {
  return `${counted(bytes, 'byte')} in ${counted(versions, 'version')}`;
}
