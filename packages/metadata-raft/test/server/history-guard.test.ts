import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { SeenHistory } from '@azimuth/clients';
import { silentLogger } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { HistoryGuard } from '../../src/server/integrity/history-guard';
import type { HistoryGuardOptions } from '../../src/server/integrity/history-guard';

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
    greeter: { hangUp: () => undefined },
    seen,
    clock,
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
    greeter: { hangUp: () => undefined },
    seen,
    clock,
    logger: silentLogger,
  } as unknown as HistoryGuardOptions);
  guard.start();

  expect(guard.isOlderThanDisks).toBe(false);
  await clock.runUntil(1_000);
  expect(guard.isOlderThanDisks).toBe(true);
  await guard.close();
  rmSync(dataDirectory, { recursive: true });
});
