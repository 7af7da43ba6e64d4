import { StoreError, sumOf } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { unaryHandler } from '@azimuth/rpc';
import type { Registration, StorageHandlers } from '@azimuth/rpc';

/** The methods of the storage service whose request names one disk. */
const OF_ONE_DISK = [
  'ListGroups',
  'ListShards',
  'DigestShards',
  'VerifyShards',
  'RebuildShard',
  'ListFindings',
  'ListBackupObjects',
  'ReadBackupObject',
  'WriteBackupObject',
  'RemoveBackupObject',
] as const;

type Call<Handler extends StorageHandlers[DiskMethod]> = (
  request: Parameters<Handler>[0]['request'],
  signal: AbortSignal,
) => Promise<NonNullable<Parameters<Parameters<Handler>[1]>[1]>>;

export type DiskMethod = (typeof OF_ONE_DISK)[number] | 'GetStatistics' | 'GetBackupSpace';

/** The storage RPCs that need the disks. They assume that the caller is already authorised. */
export type DiskCalls = { readonly [Method in DiskMethod]: Call<StorageHandlers[Method]> };

/** The disks that one worker process of a storage node serves. */
export interface RemoteDisks {
  has(diskId: string): boolean;
  call(method: DiskMethod, request: object, signal: AbortSignal): Promise<object>;
}

/** When querying all worker processes, how long to wait before leaving out those that hang. */
const PART_TIMEOUT_MS = 1_000;

/** Routes each call to the worker that has its disk, and merges responses about all disks. */
export function joinDiskCalls(clock: Clock, parts: readonly RemoteDisks[]): DiskCalls {
  const callOwner = (method: DiskMethod, request: { diskId: string }, signal: AbortSignal) => {
    const { diskId } = request;
    const owner = parts.find((part) => part.has(diskId));
    return (
      owner?.call(method, request, signal) ??
      Promise.reject(new StoreError('DISK_UNKNOWN', { diskId }))
    );
  };
  const callAll = async (method: DiskMethod) => {
    const timeout = new AbortController();
    const cancel = clock.schedule(PART_TIMEOUT_MS, () => timeout.abort(new StoreError('TIMEOUT')));
    const responses = await Promise.all(
      parts.map((part) => part.call(method, {}, timeout.signal).catch(() => ({ isPartial: true }))),
    );
    cancel();
    const found = responses as readonly {
      disks?: object[];
      openUploads?: number;
      isPartial?: true;
    }[];
    return {
      disks: found.flatMap(({ disks = [] }) => disks),
      openUploads: sumOf(found.map(({ openUploads = 0 }) => openUploads)),
      isPartial: found.some(({ isPartial }) => isPartial),
    };
  };
  return {
    ...(Object.fromEntries(
      OF_ONE_DISK.map((method) => [method, callOwner.bind(null, method)]),
    ) as unknown as DiskCalls),
    GetStatistics: () => callAll('GetStatistics'),
    GetBackupSpace: () => callAll('GetBackupSpace'),
  };
}

export function handlersOf(calls: Partial<DiskCalls>): Registration['implementation'] {
  return Object.fromEntries(
    Object.entries(calls).map(([method, call]) => [
      method,
      unaryHandler<unknown, object>(async (request, _peer, signal) =>
        call(request as never, signal),
      ),
    ]),
  );
}
