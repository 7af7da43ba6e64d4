import type { ClockStatus } from '@azimuth/records';
import { makeMetadataStatus, makeReplicaStatus } from '@azimuth/testkit';

import { clockProblems, downtimeNotice, summarizeClocks } from '../src/status/clock-status';

const FINE = { skewMs: 900, jump: null };
const jumped = (offsetMs: number, isDowntime: boolean) => ({
  ...FINE,
  jump: { offsetMs, isDowntime, acceptedInMs: 60_000 },
});

it.each<[string, (ClockStatus | undefined)[], string[], number]>([
  ['clocks that agree, and a node of 1.0', [FINE, undefined], [], 0],
  ['skew', [FINE, { ...FINE, skewMs: -300_000 }], ['m1 is 5 minutes behind'], 0],
  ['a jump', [jumped(-86_400_000, false)], ['backwards by 24 hours'], 0],
  ['downtime', [jumped(600_000, true)], [], 1],
  [
    'a jump that only a follower saw happen',
    [jumped(600_000, true), jumped(600_000, false)],
    ['forwards'],
    0,
  ],
  ['a follower that catches up', [FINE, jumped(600_000, true)], [], 0],
])('status with %s', (_, clocks, reasons, notices) => {
  const summary = summarizeClocks(
    clocks.map((clock, at) =>
      makeMetadataStatus({
        nodeId: `m${at}`,
        clock,
        groups: [makeReplicaStatus({ role: at === 0 ? 'leader' : 'follower' })],
      }),
    ),
  );
  expect(clockProblems(summary).map(({ reason }) => reason)).toEqual(
    reasons.map((text): unknown => expect.stringContaining(text)),
  );
  expect(downtimeNotice(summary)).toHaveLength(notices);
});
