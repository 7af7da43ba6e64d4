import type { MetadataClient } from '@azimuth/cluster-client';

import type { Actor } from './actor';

/**
 * The metadata service in the view of one process. If the reply to a command is lost, the process
 * gets OUTCOME_UNKNOWN, because the command may have been committed. A query has no effect, so it
 * gets TIMEOUT.
 */
export function actorMetadata(actor: Actor, metadata: MetadataClient): MetadataClient {
  return {
    root: (name, args, options) =>
      actor.perform(name, 'OUTCOME_UNKNOWN', () => metadata.root(name, args, options)),
    queryRoot: (name, args, options) =>
      actor.perform(name, 'TIMEOUT', () => metadata.queryRoot(name, args, options)),
    index: (group, name, args, options) =>
      actor.perform(name, 'OUTCOME_UNKNOWN', () => metadata.index(group, name, args, options)),
    queryIndex: (group, name, args, options) =>
      actor.perform(name, 'TIMEOUT', () => metadata.queryIndex(group, name, args, options)),
    heartbeat: (heartbeat, options) => metadata.heartbeat(heartbeat, options),
    witnessBlobs: (group, blobIds, options) =>
      actor.perform('witness', 'TIMEOUT', () => metadata.witnessBlobs(group, blobIds, options)),
    status: (options) => metadata.status(options),
    close: () => Promise.resolve(),
  };
}
