import { describeLate, StartupTimeout } from '../../src/dev-cluster/startup-timeout';

describe('how long a startup may take', () => {
  it('two minutes without a change', () => {
    const timeout = new StartupTimeout(0);
    expect(timeout.isExpired(120_000)).toBe(false);
    expect(timeout.isExpired(120_001)).toBe(true);
  });

  it('longer while processes get on, as on a busy machine, but not for ever', () => {
    const timeout = new StartupTimeout(0);
    for (let nowMs = 0; nowMs <= 600_000; nowMs += 60_000) {
      timeout.noteProgress(nowMs);
      expect(timeout.isExpired(nowMs)).toBe(false);
    }
    expect(timeout.isExpired(600_001)).toBe(true);
  });

  it('is told by reason, each of them once', () => {
    const late = [
      { nodeId: 'b-storage-1', waitsFor: 'waits for a leader' },
      { nodeId: 'b-metadata-1', waitsFor: 'has exited' },
      { nodeId: 'a-storage-1', waitsFor: 'waits for a leader' },
    ];
    expect(describeLate(late)).toBe(
      'a-storage-1, b-storage-1: waits for a leader; b-metadata-1: has exited',
    );
  });
});
