import { walkVersions as walkAllVersions } from '@azimuth/clients';
import type { VersionPage, VersionWalk } from '@azimuth/clients';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

/** Walks over the versions of a bucket, and leaves most of the time to clients. */
export function walkVersions(
  context: CuratorContext,
  walk: Omit<VersionWalk, 'indexGroups'>,
): AsyncGenerator<VersionPage> {
  const { metadata, throttle, signal } = context;
  return walkAllVersions({ ...walk, indexGroups: indexGroups(context) }, (group, query) =>
    throttle.run(() => metadata.queryIndex(group, 'ListVersions', query, { signal }), signal),
  );
}
