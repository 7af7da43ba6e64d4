import { seededRandom, silentLogger, StoreError, systemClock } from '@azimuth/common';

import type { IndexMachine } from '../../catalog/test/index-fixture';
import type { RaftGroup } from '../../raft/src/driver/state-machine';
import { NodeMonitor } from '../src/control/node-monitor';
import { GroupEndpoint } from '../src/group-endpoint';
import { FindingsLog } from '../src/integrity/findings-log';
import { SessionService } from '../src/sessions/session-service';
import type { SessionServiceOptions } from '../src/sessions/session-service';

/** A stub of a follower replica. Witness requests need no leader. */
export const FOLLOWER: RaftGroup = {
  propose: () => Promise.reject(new StoreError('NOT_LEADER')),
  readIndex: () => Promise.reject(new StoreError('NOT_LEADER')),
  failedEntry: () => null,
  pinSnapshot: () => Promise.reject(new Error('no snapshots')),
  snapshotCounts: () => null,
  hasCorruptFile: () => false,
  skipEntry: () => Promise.resolve(),
  status: () => {
    const indexes = { commitIndex: 0, lastApplied: 0 };
    const flags = { isTermApplied: false, isDamaged: false };
    return { role: 'follower', term: 1, leader: null, ...flags, ...indexes };
  },
  spaceLevel: () => 'ample',
  leader: () => null,
  isReplayed: () => false,
  onLeadershipChange: () => () => undefined,
  transferLeadership: () => Promise.resolve(),
  membership: () => {
    throw new Error('not asked');
  },
  changeMembership: () => Promise.resolve(),
};

export function serviceOver(
  machine: IndexMachine,
  corrupt: string[] = [],
  group = FOLLOWER,
  changes: Partial<SessionServiceOptions> = {},
): SessionService {
  const common = { group, clock: changes.clock ?? systemClock, random: seededRandom(1) };
  const index = new GroupEndpoint({ ...common, name: 'index-0', machine });
  return new SessionService({
    ...serviceOptions(),
    indexes: new Map([['index-0', index]]),
    onCorrupt: (name) => corrupt.push(name),
    ...changes,
  });
}

export function serviceOptions(): Omit<SessionServiceOptions, 'indexes' | 'onCorrupt'> {
  return {
    driver: { unquiesce: () => undefined, isQuiesced: false },
    onStopping: () => Promise.resolve(),
    onHandshake: () => {
      throw new Error('not asked');
    },
    nodeId: 'm2',
    zone: 'b',
    root: { group: FOLLOWER } as never,
    onSkip: () => Promise.resolve(),
    onIntent: () => Promise.reject(new StoreError('UNAVAILABLE')),
    monitor: new NodeMonitor(1_000),
    clock: systemClock,
    logger: silentLogger,
    findings: new FindingsLog(systemClock),
    control: { heartbeatTimeoutMs: 3_000, steadyMs: 1_000, nodeGraceMs: 900_000 },
    load: { isBusy: () => false },
    isOlderThanDisks: () => false,
    volume: () => ({ room: 'ample', capacityBytes: 2 ** 40, freeBytes: 2 ** 40, neededBytes: 0 }),
  };
}
