import { measureUsage } from '@azimuth/cluster-client';
import type { DiskUsage } from '@azimuth/cluster-client';
import type { ClusterMap } from '@azimuth/placement';

const map = {
  nodes: new Map([['n', { state: 'up' }]]),
  disks: new Map(['a', 'b', 'c'].map((diskId) => [diskId, { diskId, nodeId: 'n' }])),
  groups: new Map([
    [1, { pgId: 1, slots: ['a', 'b'] }],
    [2, { pgId: 2, slots: ['c'] }],
    [3, { pgId: 3, slots: ['b'] }],
  ]),
  usage: {
    slotBytes: new Map([
      [2, 5],
      [3, 6],
    ]),
    diskBytes: new Map([['c', 7]]),
  },
} as unknown as ClusterMap;

it('measureUsage takes the largest slot, no strays, and the old bytes of an unresponsive disk', async () => {
  const responses = new Map<string, DiskUsage>([
    ['a', { pgIds: [1, 3], groupBytes: [10, 90], usedBytes: 100 }],
    ['b', { pgIds: [1], groupBytes: [20], usedBytes: 20 }],
  ]);
  const usage = await measureUsage(map, (_node, id) => Promise.resolve(responses.get(id) ?? null));
  expect(Object.fromEntries(usage.slotBytes)).toEqual({ 1: 20, 2: 5 });
  expect(Object.fromEntries(usage.diskBytes)).toEqual({ a: 100, b: 20, c: 7 });
});
