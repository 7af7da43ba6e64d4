import { describeLate, StartPatience } from '../../src/dev-cluster/start-patience';

describe('how long a start may take', () => {
  it('two minutes without a change', () => {
    const patience = new StartPatience(0);
    expect(patience.isOver(120_000)).toBe(false);
    expect(patience.isOver(120_001)).toBe(true);
  });

  it('longer while processes get on, as on a busy machine, but not for ever', () => {
    const patience = new StartPatience(0);
    for (let nowMs = 0; nowMs <= 600_000; nowMs += 60_000) {
      patience.noteChange(nowMs);
      expect(patience.isOver(nowMs)).toBe(false);
    }
    expect(patience.isOver(600_001)).toBe(true);
  });

  it('is told by reason, each of them once', () => {
    const late = [
      { nodeId: 'b-storage-1', waitsFor: 'waits for a leader' },
      { nodeId: 'b-metadata-1', waitsFor: 'has ended' },
      { nodeId: 'a-storage-1', waitsFor: 'waits for a leader' },
    ];
    expect(describeLate(late)).toBe(
      'a-storage-1, b-storage-1: waits for a leader; b-metadata-1: has ended',
    );
  });
});
