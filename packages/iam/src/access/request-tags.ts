import { NO_TAGS } from '@azimuth/s3-protocol';
import type { ObjectTags } from '@azimuth/s3-protocol';

import type { Conditions } from './authorize';

/**
 * Returns `aws:RequestTag/…` and `aws:TagKeys` for the tags in a request.
 *
 * @see https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_condition-keys.html
 */
export function requestTags(tags: Readonly<Record<string, string>>): Conditions {
  const entries = Object.entries(tags);
  return {
    ...Object.fromEntries(entries.map(([key, value]) => [`aws:RequestTag/${key}`, [value]])),
    ...tagKeys(entries.map(([key]) => key)),
  };
}

export function tagKeys(keys: readonly string[]): Conditions {
  return keys.length === 0 ? {} : { 'aws:TagKeys': keys };
}

/**
 * The `s3:RequestObjectTag/<key>` and `s3:RequestObjectTagKeys` values for a request's tags.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/tagging-and-policies.html
 */
export function requestTagConditions(tags: ObjectTags | null): Conditions {
  const entries = Object.entries(tags ?? NO_TAGS);
  if (entries.length === 0) return {};
  return {
    's3:RequestObjectTagKeys': entries.map(([key]) => key),
    ...Object.fromEntries(
      entries.map(([key, value]) => [`s3:RequestObjectTag/${key}`, [value]] as const),
    ),
  };
}
