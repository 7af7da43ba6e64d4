import type { ClusterMap } from '@azimuth/placement';

import { summarizeScrub } from '../../admin/src/status/scrub-status';
import type { DiskScrubProgress } from '../../admin/src/status/scrub-status';
import { renderScrub } from '../src/output/scrub-text';

const END_MS = Date.UTC(2026, 10, 20);
const DISKS = [
  ['a1', 'a', 'online'],
  ['a2', 'a', 'online'],
  ['b1', 'b', 'online'],
  ['b2', 'b', 'lost'],
] as const;
const MAP = {
  settings: { zones: ['a', 'b'] },
  disks: new Map(
    DISKS.map(([diskId, zone, state]) => [
      diskId,
      { diskId, nodeId: `node-${diskId}`, zone, capacityBytes: 1, state },
    ]),
  ),
} as unknown as ClusterMap;

function response(diskId: string, changes: Partial<DiskScrubProgress> = {}): DiskScrubProgress {
  return {
    diskId,
    share: 0.5,
    totalBytes: 100,
    expectedEndMs: END_MS,
    lastCompleteMs: END_MS - 9_000,
    isLate: false,
    corruptShards: 0,
    ...changes,
  };
}

describe('scrub in the status', () => {
  it('a zone is as far as its bytes are, and ends with its last disk', () => {
    const responses = [
      response('a1', { share: 1, totalBytes: 300, lastCompleteMs: END_MS - 5_000 }),
      response('a2', { expectedEndMs: END_MS + 1_000 }),
    ];
    const [a] = summarizeScrub(MAP, responses);
    expect(a).toMatchObject({ disks: 2, disksUnknown: 0, share: 0.875, totalBytes: 400 });
    expect(a).toMatchObject({ expectedEndMs: END_MS + 1_000, lastCompleteMs: END_MS - 9_000 });
  });

  it('a disk of which nobody says anything is unknown, not done; a lost one is not waited for', () => {
    const [a, b] = summarizeScrub(MAP, [response('b1', { share: 1 })]);
    expect(a).toMatchObject({
      disks: 2,
      disksUnknown: 2,
      expectedEndMs: null,
      lastCompleteMs: null,
    });
    expect(b).toMatchObject({
      disks: 1,
      disksUnknown: 0,
      share: 1,
      lastCompleteMs: END_MS - 9_000,
    });
  });

  it('warns of disks that are late or hold damage, and of no other', () => {
    const responses = [
      response('a1', { isLate: true }),
      response('a2', { corruptShards: 3 }),
      response('b1'),
    ];
    const lines = renderScrub(summarizeScrub(MAP, responses));
    expect(lines.filter((line) => line.startsWith('  disk'))).toEqual([
      '  disk a1 of node-a1: late: 50 % done, expected end 2026-11-20T00:00:00.000Z',
      '  disk a2 of node-a2: 3 corrupt shards to repair',
    ]);
    expect(lines[1]).toContain('50 %');
  });
});
