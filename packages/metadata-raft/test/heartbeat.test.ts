import { seededRandom, silentLogger, StoreError, systemClock } from '@azimuth/common';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { SessionResponse } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';

import { openCluster } from '../../catalog/test/root-fixture';
import type { RootDriver } from '../../catalog/test/root-fixture';
import type { RaftGroup } from '../../raft/src/driver/state-machine';
import { NodeMonitor } from '../src/control/node-monitor';
import { GroupEndpoint } from '../src/group-endpoint';
import { FindingsLog } from '../src/integrity/findings-log';
import { SessionService } from '../src/sessions/session-service';

const STORAGE: PeerIdentity = { clusterId: 'c', role: 'storage', nodeId: 'a1', zone: 'a' };
const entry = (nodeId: string) => ({
  nodeId,
  zone: 'a',
  host: 'h',
  port: 1,
  incarnation: null,
  state: 'voter' as const,
  mayLead: true,
});

function leader(isTermApplied: boolean): RaftGroup {
  return {
    propose: () => Promise.reject(new StoreError('UNAVAILABLE')),
    // ReadIndex hangs: waiting for a quorum would make every node look dead after a stall.
    readIndex: () => new Promise(() => undefined),
    failedEntry: () => null,
    pinSnapshot: () => Promise.reject(new Error('no snapshots')),
    snapshotCounts: () => null,
    hasCorruptFile: () => false,
    skipEntry: () => Promise.resolve(),
    status: () => ({
      role: 'leader',
      term: 2,
      leader: 'm1',
      commitIndex: 0,
      lastApplied: 0,
      isTermApplied,
      isDamaged: false,
    }),
    spaceLevel: () => 'ample',
    isReplayed: () => false,
    leader: () => 'm1',
    onLeadershipChange: () => () => undefined,
    transferLeadership: () => Promise.resolve(),
    membership: () => {
      throw new Error('not asked');
    },
    changeMembership: () => Promise.resolve(),
  };
}

describe('heartbeats of storage nodes', () => {
  const monitor = new NodeMonitor(1_000);
  let driver: RootDriver;

  beforeAll(async () => {
    driver = await openCluster();
    const put = [entry('m-old')];
    await driver.run('ChangeMetadataNodes', { expected: [], put, remove: [] });
  });

  async function beat(isTermApplied: boolean, nodeId = STORAGE.nodeId): Promise<unknown> {
    const { machine } = driver;
    const group = leader(isTermApplied);
    const common = { clock: systemClock, random: seededRandom(1), logger: silentLogger };
    const service = new SessionService({
      driver: { unquiesce: () => undefined, isQuiesced: false },
      onStopping: () => Promise.resolve(),
      onHandshake: () => {
        throw new Error('not asked');
      },
      nodeId: 'm1',
      zone: 'a',
      indexes: new Map(),
      monitor,
      ...common,
      root: new GroupEndpoint({ ...common, name: 'root', group, machine }),
      findings: new FindingsLog(systemClock),
      control: { heartbeatTimeoutMs: 3_000, steadyMs: 1_000, nodeGraceMs: 900_000 },
      load: { isBusy: () => false },
      isOlderThanDisks: () => false,
      volume: () => {
        throw new Error('not asked');
      },
      onSkip: () => Promise.resolve(),
      onIntent: () => Promise.reject(new StoreError('UNAVAILABLE')),
      onCorrupt: () => undefined,
    });
    const heartbeat = { nodeId, incarnation: 'i1', disks: [] };
    const body = encodeRecord({ kind: 'heartbeat', heartbeat });
    const response = decodeRecord(await service.handle(body, { ...STORAGE, nodeId }));
    return (response as Extract<SessionResponse, { ok: true }>).result;
  }

  it('a leader that has just been elected hears them, and tells no old list of metadata nodes', async () => {
    expect(await beat(false)).toEqual({ isRegistered: true });
    expect(await beat(false, 'nobody')).toEqual({ isRegistered: true });
    expect(monitor.sightings.has(STORAGE.nodeId)).toBe(true);
  });

  it('a leader that knows all that was committed tells them who the metadata nodes are', async () => {
    const metadataNodes = [entry('m-old')];
    const history = {
      epochs: [expect.objectContaining({ index: 1 })],
      index: 8,
      timeMs: 1_800_000_000_000,
    };
    expect(await beat(true)).toEqual({ isRegistered: true, metadataNodes, history });
    expect(await beat(true, 'nobody')).toEqual({ isRegistered: false, metadataNodes, history });
  });
});
