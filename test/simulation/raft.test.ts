import type { Message } from '../../packages/raft/src/core/message';
import { checkLinearizable } from './raft/history';
import { RaftSimulationError, runRaftSimulation } from './raft/raft-simulation';
import type { RaftSimulationOptions } from './raft/raft-simulation';

/** Number of seeds to run here. The nightly `npm run suite raft` runs thousands. */
const SEEDS = Number(process.env['AZIMUTH_SIMULATION_SEEDS'] ?? '12');

describe('raft under faults of network, disk and process', () => {
  it(`is safe and recovers: seeds 1 to ${SEEDS}`, async () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { writes, ending } = await runRaftSimulation({ seed });
      expect(writes).toBeGreaterThan(0);
      // These seeds end with only a bare quorum, which committed within the time limit.
      expect(ending === 'core').toBe(seed % 4 === 3);
    }
  });

  it('is safe while members come and go all the time (pitfalls 14 to 18)', async () => {
    let changes = 0;
    for (let seed = 1_001; seed <= 1_000 + Math.ceil(SEEDS / 8); seed += 1) {
      const swarm = { nodeCount: 3, spareCount: 2, membershipChangesPerSecond: 4 };
      changes += (await runRaftSimulation({ seed, swarm })).membershipChanges;
    }
    expect(changes).toBeGreaterThan(SEEDS / 8);
  });

  it('replays a seed exactly', async () => {
    const first = await runRaftSimulation({ seed: 7 });
    expect(await runRaftSimulation({ seed: 7 })).toEqual(first);
  });
});

describe('the checkers of the simulation', () => {
  /** Runs seeds until one fails, and returns its error message. */
  async function failureOf(fault: Omit<RaftSimulationOptions, 'seed'>): Promise<string> {
    for (let seed = 1; seed <= 40; seed += 1) {
      try {
        await runRaftSimulation({ seed, ...fault });
      } catch (error) {
        if (!(error instanceof RaftSimulationError)) throw error;
        return error.message;
      }
    }
    return 'none';
  }

  it('notice votes that ignore the log (paper, section 5.4.1)', async () => {
    const tamper = (sent: Message): Message =>
      sent.type === 'PreVote' || sent.type === 'RequestVote'
        ? { ...sent, lastLogIndex: sent.lastLogIndex + 1_000, lastLogTerm: sent.term }
        : sent;
    expect(await failureOf({ tamper })).toMatch(
      /^seed=\d+ steps=\d+ · replay: npm run suite raft -- --seed \d+/,
    );
  });

  it('notice an acknowledgement of what is not there (pitfall 6)', async () => {
    const tamper = (sent: Message): Message =>
      sent.type === 'AppendEntriesResponse' && !sent.success && sent.conflictIndex > 0
        ? { ...sent, success: true, matchIndex: sent.prevLogIndex, logDamaged: false }
        : sent;
    expect(await failureOf({ tamper })).toMatch(/^seed=/);
  });

  it('notice a log that is not synced (pitfall 6)', async () => {
    const isSyncForgotten = (path: string): boolean => path.startsWith('/log/wal-');
    expect(await failureOf({ isSyncForgotten })).toMatch(/^seed=/);
  });

  it('notice a stale read, and accept the same operations in a possible order', () => {
    const write = { kind: 'write', group: 'g', startMs: 0, endMs: 1, index: 7 } as const;
    const read = { kind: 'read', group: 'g', startMs: 2, endMs: 3, index: 6 } as const;
    expect(() => checkLinearizable([write, read])).toThrow(/not linearizable/);
    checkLinearizable([{ ...write, endMs: 2.5 }, read]);
    checkLinearizable([write, { ...read, index: 7 }]);
    const unknown = { ...write, startMs: 4, endMs: Infinity, index: 5 } as const;
    expect(() => checkLinearizable([write, unknown])).toThrow(/not linearizable/);
  });
});
