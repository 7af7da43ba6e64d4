import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { NO_HISTORY, SeenHistory } from '@azimuth/cluster-client';
import { silentLogger, systemFiles } from '@azimuth/common';
import type { History } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import type { Message } from '../../raft/src/core/message';
import { CoreCluster } from '../../raft/test/core/core-cluster';
import { HistoryGuard } from '../src/integrity/history-guard';
import type { HistoryGuardOptions } from '../src/integrity/history-guard';

/** The group of a node that is the only voter. */
const group = {
  membership: () => ({ configuration: { voters: ['n1'], learners: [] } }),
  status: () => ({ isTermApplied: true }),
};

it('H6: marks the history of root once after an index group has committed, here or on other nodes', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'azimuth-guard-'));
  const [clock, seen] = [new VirtualClock(), new SeenHistory()];
  const state = { markIndex: 0 };
  const commands = { history: { epochs: [], index: 10 }, state };
  let committed = { term: 1, index: 0 };
  let elsewhere = 0;
  const propose = (): Promise<null> => {
    state.markIndex = commands.history.index += 1;
    return Promise.resolve(null);
  };
  const guard = new HistoryGuard({
    nodeId: 'n1',
    clusterId: 'ours',
    dataDirectory,
    root: { commands, group, isLeader: true, propose },
    driver: { logs: () => [{ group: 'index-0', committed }] },
    commitsElsewhere: () => elsewhere,
    handshakes: { disconnect: () => undefined },
    seen,
    clock,
    files: systemFiles,
    logger: silentLogger,
  } as unknown as HistoryGuardOptions);
  guard.start();

  await clock.runUntil(1_000);
  expect(seen).toMatchObject({ current: { index: 10 }, markIndex: 0 });
  committed = { term: 1, index: 7 };
  for (const untilMs of [2_000, 4_000]) {
    await clock.runUntil(untilMs);
    expect(seen).toMatchObject({ current: { index: 11 }, markIndex: 11 });
  }
  elsewhere = 3;
  await clock.runUntil(6_000);
  expect(seen.markIndex).toBe(12);
  await guard.close();
  rmSync(dataDirectory, { recursive: true });
});

it('tells that the only voter is older than what its disks have seen', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'azimuth-guard-'));
  const [clock, seen] = [new VirtualClock(), new SeenHistory()];
  seen.advance({ epochs: [], index: 20 });
  const guard = new HistoryGuard({
    nodeId: 'n1',
    dataDirectory,
    root: { commands: { history: { epochs: [], index: 10 } }, group },
    driver: { logs: () => [] },
    handshakes: { disconnect: () => undefined },
    seen,
    clock,
    files: systemFiles,
    logger: silentLogger,
  } as unknown as HistoryGuardOptions);
  guard.start();

  expect(guard.isOlderThanDisks).toBe(false);
  await clock.runUntil(1_000);
  expect(guard.isOlderThanDisks).toBe(true);
  await guard.close();
  rmSync(dataDirectory, { recursive: true });
});

describe('one of three voters', () => {
  let dataDirectory: string;
  const guards: HistoryGuard[] = [];

  beforeEach(() => {
    dataDirectory = mkdtempSync(join(tmpdir(), 'azimuth-guard-'));
  });

  afterEach(async () => {
    for (const guard of guards.splice(0)) await guard.close();
    rmSync(dataDirectory, { recursive: true });
  });

  /** Starts a guard on the directory. `applied` is the history of its state. */
  function start(applied: History, exchange = () => Promise.resolve([])) {
    const [clock, seen] = [new VirtualClock(), new SeenHistory()];
    const configuration = { voters: ['n1', 'n2', 'n3'], learners: [] };
    const state = { metadataNodes: () => [], counters: {} };
    const commands = { history: applied, state };
    const guard = new HistoryGuard({
      nodeId: 'n1',
      clusterId: 'ours',
      dataDirectory,
      root: { commands, group: { ...group, membership: () => ({ configuration }) } },
      driver: { logs: () => [], droppedEnds: () => [] },
      commitsElsewhere: () => 0,
      handshakes: { exchange, disconnect: () => undefined },
      seen,
      clock,
      files: systemFiles,
      logger: silentLogger,
    } as unknown as HistoryGuardOptions);
    guard.start();
    guards.push(guard);
    return { guard, clock, seen, commands };
  }

  it('H5: remembers what root had committed, although its state is rebuilt', async () => {
    const cluster = new CoreCluster();
    cluster.elect('n1');
    const member = cluster.get('n1');
    const last = member.node.logEnds().committed;
    const history = { epochs: [{ ...last, id: 'e', startedMs: 1 }], index: last.index };
    await start(history).guard.close();

    member.restart();
    const { guard } = start(NO_HISTORY);
    expect(guard.handshake().history).toMatchObject(history);
    // A leader elected by two rolled-back replicas. Its stream opened before the fork was visible.
    const term = last.term + 1;
    const message = {
      ...{ type: 'AppendEntries', from: 'n2', to: 'n1', term, prevLogIndex: 0, prevLogTerm: 0 },
      entries: [{ index: last.index, term, data: new Uint8Array(0) }],
    } as unknown as Message;
    expect(guard.admits('root', member.node, message)).toBe(false);
  });

  it('goes on recording while a peer does not respond to its handshake', async () => {
    let response = (): void => undefined;
    const responses = new Promise<never[]>((resolve) => (response = () => resolve([])));
    const { clock, seen, commands } = start({ epochs: [], index: 10 }, () => responses);
    await clock.runUntil(5_000);
    commands.history = { epochs: [], index: 11 };
    await clock.runUntil(6_000);
    response();
    expect(seen.current.index).toBe(11);
  });
});
