import { isVersionId } from '@azimuth/records';

import type { Query } from './query';
import { invalidArgument } from './s3-error';

/**
 * The `versionId` query parameter; null when absent.
 *
 * @throws S3Error InvalidArgument when empty (V-9) or malformed (V-8).
 */
export function versionIdOf(query: Query): string | null {
  const text = query.get('versionId');
  return text === undefined ? null : parseVersionId(text);
}

/** Refuses a version id in requests that create a version. @throws S3Error InvalidArgument. */
export function refuseVersionId(query: Query): void {
  const text = query.get('versionId');
  if (text === undefined) return;
  throw invalidArgument('This operation does not accept a version-id.', 'versionId', text);
}

/** Validates a version id. `name` is the argument name reported in errors. */
export function parseVersionId(text: string, name = 'versionId'): string {
  if (text === '') throw invalidArgument('Version id cannot be the empty string', name, '');
  if (!isVersionId(text)) throw invalidArgument('Invalid version id specified', name, text);
  return text;
}
