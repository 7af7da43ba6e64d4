import type { CallOptions, MetadataClient } from '@azimuth/cluster-client';
import type { EventRequest } from '@azimuth/records';

/** The position in an index group's Raft log at which a command or query took effect. */
export interface LogPosition {
  readonly name: string;
  readonly group: string;
  readonly logIndex: number | null;
}

/**
 * Wraps a metadata client to report the Raft log position of each index group call. A consistency
 * checker can then replay a history in log order.
 */
export function witnessedMetadata(
  metadata: MetadataClient,
  onPosition: (position: LogPosition) => void,
): MetadataClient {
  const witnessing = (
    name: string,
    group: string,
    options: CallOptions | undefined,
  ): CallOptions => ({
    ...options,
    onLogIndex: (logIndex) => onPosition({ name, group, logIndex }),
  });
  return {
    ...delegating(metadata),
    index: (group, name, args, options) =>
      metadata.index(group, name, args, witnessing(name, group, options)),
    queryIndex: (group, name, args, options) =>
      metadata.queryIndex(group, name, args, witnessing(name, group, options)),
  };
}

/** Returns a metadata client whose commands name their S3 request, for notifications. */
export function attributedMetadata(
  metadata: MetadataClient,
  origin: () => EventRequest,
): MetadataClient {
  return {
    ...delegating(metadata),
    index: (group, name, args, options) =>
      metadata.index(group, name, { request: origin(), ...args }, options),
  };
}

/**
 * Wraps a metadata client to tag queries with `sender`, for fair sharing on the metadata nodes.
 * `step` runs before each call to an index group, and can delay it by returning a promise.
 */
export function meteredMetadata(
  metadata: MetadataClient,
  sender: () => string,
  step: () => Promise<void> | undefined,
): MetadataClient {
  const afterStep = <T>(call: () => Promise<T>): Promise<T> => step()?.then(call) ?? call();
  return Object.assign(delegating(metadata), {
    index: (group, name, args, options) =>
      afterStep(() => metadata.index(group, name, args, options)),
    queryIndex: (group, name, args, options) =>
      afterStep(() => metadata.queryIndex(group, name, args, { sender: sender(), ...options })),
  } satisfies Partial<MetadataClient>);
}

function delegating(metadata: MetadataClient): MetadataClient {
  return {
    index: (group, name, args, options) => metadata.index(group, name, args, options),
    queryIndex: (group, name, args, options) => metadata.queryIndex(group, name, args, options),
    root: (name, args, options) => metadata.root(name, args, options),
    queryRoot: (name, args, options) => metadata.queryRoot(name, args, options),
    heartbeat: (heartbeat, options) => metadata.heartbeat(heartbeat, options),
    witnessBlobs: (group, blobIds, options) => metadata.witnessBlobs(group, blobIds, options),
    status: (options) => metadata.status(options),
    close: () => metadata.close(),
  };
}

/**
 * Formats the header `x-azimuth-log-positions`: `GetVersion@index-0=1234, CommitVersion@index-0=?`.
 */
export function formatPositions(positions: readonly LogPosition[]): string {
  return positions
    .map(({ name, group, logIndex }) => `${name}@${group}=${logIndex ?? '?'}`)
    .join(', ');
}
