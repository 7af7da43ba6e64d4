import { FailureDetector, SUSPICION_TICKS } from '../../src/driver/failure-detector';

function story() {
  const changes: boolean[] = [];
  const silence = new FailureDetector(6, (_, isSuspected) => changes.push(isSuspected));
  const tick = (count: number, isExpected = true): void => {
    for (let done = 0; done < count; done += 1) silence.tick(() => isExpected);
  };
  silence.hear('peer');
  return { changes, silence, tick };
}

describe('an unresponsive peer', () => {
  it('is reported after its missed heartbeats, and ends with its next message', () => {
    const { changes, silence, tick } = story();
    tick(5);
    expect(changes).toEqual([]);
    tick(1);
    expect(changes).toEqual([true]);
    silence.hear('peer');
    tick(5);
    expect(changes).toEqual([true, false]);
  });

  it('does not count after it has ended its connection', () => {
    const { changes, silence, tick } = story();
    silence.excuse('peer');
    tick(100);
    expect(changes).toEqual([]);
  });

  it('does not count between two followers', () => {
    const { changes, tick } = story();
    tick(100, false);
    tick(5);
    expect(changes).toEqual([]);
  });

  it('outlasts the election, then ends by itself, and is not reported again', () => {
    const { changes, tick } = story();
    tick(6);
    tick(SUSPICION_TICKS - 1, false);
    expect(changes).toEqual([true]);
    tick(100);
    expect(changes).toEqual([true, false]);
  });
});
