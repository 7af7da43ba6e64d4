import { sumOf } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';

export interface DiskScrubProgress {
  readonly diskId: string;
  /** Finished share of the scrub, from 0 to 1. `totalBytes` is the size of the whole scrub. */
  readonly share: number;
  readonly totalBytes: number;
  /** Expected end of the scrub, or its actual end; by the clock of the node. */
  readonly expectedEndMs: number;
  readonly lastCompleteMs: number | null;
  readonly isLate: boolean;
  /** Corrupt shards that have not been repaired yet. */
  readonly corruptShards: number;
}

export type ScrubZoneStatus = ReturnType<typeof summarizeScrub>[number];
export type ScrubDiskStatus = ScrubZoneStatus['byDisk'][number];

/** Combines the scrub progress by zone. Pure. */
export function summarizeScrub(map: ClusterMap, responses: readonly DiskScrubProgress[]) {
  const byDiskId = new Map(responses.map((response) => [response.diskId, response]));
  return map.settings.zones.map((zone) => {
    const disks = [...map.disks.values()].filter(
      (disk) => disk.zone === zone && disk.state !== 'lost',
    );
    const byDisk = disks.flatMap(({ diskId, nodeId }) => {
      const response = byDiskId.get(diskId);
      return response === undefined ? [] : [{ ...response, nodeId }];
    });
    const totalBytes = sumOf(byDisk.map((disk) => disk.totalBytes));
    const doneBytes = sumOf(byDisk.map((disk) => disk.share * disk.totalBytes));
    const ends = byDisk.map(({ lastCompleteMs }) => lastCompleteMs).filter((ms) => ms !== null);
    return {
      zone,
      disks: disks.length,
      disksUnknown: disks.length - byDisk.length,
      share: totalBytes === 0 ? 1 : doneBytes / totalBytes,
      totalBytes,
      /** When the slowest disk is expected to finish its scrub; null if no disk has reported. */
      expectedEndMs:
        byDisk.length === 0 ? null : Math.max(...byDisk.map((disk) => disk.expectedEndMs)),
      /** The earliest of the disks' last scrub completion times; null if any disk has none. */
      lastCompleteMs: disks.length === 0 || ends.length < disks.length ? null : Math.min(...ends),
      corruptShards: sumOf(byDisk.map((disk) => disk.corruptShards)),
      byDisk,
    };
  });
}
