import { invalidArgument } from '@azimuth/common';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderBucket, renderExplanation, renderVersions } from '../output/explanation-text';

interface ExplainValues {
  readonly url: string;
  readonly versionId?: string;
  readonly allVersions: boolean;
}

export function explainCommand(context: CliContext): CliCommand {
  return new CliCommand('explain', context)
    .summary('show where an object or bucket is stored and which failures it can survive')
    .description(
      'For an object, shows the zone, node and disk of each shard, and which failures the object ' +
        'can survive now. The storage nodes read every shard to check it. For a bucket, shows ' +
        'the same for a sample of its versions, without reading shards.',
    )
    .argument('<url>', 's3://bucket/key or s3://bucket')
    .option('--version-id <id>', 'version to explain (default: the current version)')
    .option('--all-versions', 'explain the newest 100 versions of the key', false)
    .json()
    .runs((admin, { url, versionId, allVersions }: ExplainValues) => {
      const { bucket, key } = parseS3Url(url);
      if (key === null) return admin.call('ExplainBucket', { bucket }, { text: renderBucket });
      return allVersions
        ? admin.call('ExplainVersions', { bucket, key }, { text: renderVersions })
        : admin.call('ExplainObject', { bucket, key, versionId }, { text: renderExplanation });
    });
}

/** Parses s3://bucket[/key]; an absent key is null. @throws StoreError INVALID_ARGUMENT */
export function parseS3Url(url: string): { readonly bucket: string; readonly key: string | null } {
  const [, bucket, key = ''] = /^s3:\/\/([^/]+)(?:\/(.*))?$/s.exec(url) ?? [];
  if (bucket !== undefined) return { bucket, key: key === '' ? null : key };
  throw invalidArgument(`${url} is not an S3 URL`, 'write s3://bucket/key or s3://bucket');
}
