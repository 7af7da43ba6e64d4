import { LeaderReachability } from '../src/metadata/leader-reachability';

/** A node's report of the leaders of `root` and `index-0`. */
function words(root: string | null, index0: string | null, term = 1) {
  return [
    { group: 'root', term, leader: root, wallMs: 0 },
    { group: 'index-0', term, leader: index0, wallMs: 0 },
  ];
}

/** A partition between zones a and b, seen from a, where the root leader is. */
function bridge(untilMs: number, cutMs = 0): LeaderReachability {
  const reachability = new LeaderReachability();
  for (let queriedMs = -1_000; queriedMs <= untilMs; queriedMs += 1_000) {
    reachability.record('a', queriedMs, words('a', queriedMs < cutMs ? 'b' : null));
    reachability.record('c', queriedMs, words('a', 'b'));
    if (queriedMs < cutMs) reachability.record('b', queriedMs, words('a', 'b'));
  }
  return reachability;
}

describe('the silence of leaders', () => {
  it('is of the leader that another node reaches and we do not', () => {
    expect(bridge(4_000).longest(4_500)).toEqual({
      group: 'index-0',
      leader: 'b',
      sinceMs: -1_000,
    });
  });

  it('ends with a response, also with a refusal: who refuses is there', () => {
    for (const groups of [words('a', 'b'), null]) {
      const reachability = bridge(4_000);
      reachability.record('b', 4_100, groups);
      expect(reachability.longest(4_500)?.sinceMs).toBe(4_000);
    }
  });

  it('is not of a group without a leader anywhere: no other gateway serves it better', () => {
    const reachability = bridge(4_000);
    reachability.record('c', 4_100, words('a', null));
    expect(reachability.longest(4_500)?.sinceMs).toBe(4_000);
    reachability.record('c', 4_200, words(null, null, 2));
    reachability.record('a', 4_200, words(null, null, 2));
    expect(reachability.longest(4_500)).toBeNull();
  });

  it('is not of a leader that was deposed: the newest term counts', () => {
    const reachability = bridge(4_000);
    reachability.record('a', 4_100, words('a', 'c', 2));
    expect(reachability.longest(4_500)?.sinceMs).toBe(4_000);
    // A stale report from c, of the previous term, does not make b the leader again.
    reachability.record('c', 4_200, words('a', 'b'));
    expect(reachability.longest(4_500)?.sinceMs).toBe(4_100);
  });

  it('is forgotten when those who named the leader say nothing themselves', () => {
    const reachability = bridge(4_000);
    expect(reachability.longest(7_000)).not.toBeNull();
    expect(reachability.longest(7_001)).toBeNull();
  });

  it('begins for a node that never responded when it is named first', () => {
    const reachability = bridge(4_000);
    reachability.record('b', 4_000, words('a', 'b'));
    reachability.record('c', 4_100, words('a', 'new', 2));
    reachability.record('c', 5_100, words('a', 'new', 2));
    expect(reachability.longest(5_500)).toEqual({
      group: 'root',
      leader: 'a',
      sinceMs: 4_000,
    });
    reachability.record('a', 5_400, words('a', 'new', 2));
    expect(reachability.longest(5_500)).toEqual({
      group: 'index-0',
      leader: 'new',
      sinceMs: 4_100,
    });
  });

  it('is not of a leader that is not asked, and begins when it is', () => {
    const reachability = new LeaderReachability();
    for (let queriedMs = 0; queriedMs <= 9_000; queriedMs += 1_000) {
      reachability.keepOnly(['a', 'b']);
      reachability.record('a', queriedMs, words('a', 'joining'));
      reachability.record('b', queriedMs, words('a', 'joining'));
      expect(reachability.longest(queriedMs + 500)?.sinceMs).toBe(queriedMs);
    }
    reachability.keepOnly(['a', 'b', 'joining']);
    reachability.record('a', 10_000, words('a', 'joining'));
    reachability.record('a', 11_000, words('a', 'joining'));
    expect(reachability.longest(11_500)).toMatchObject({ leader: 'joining', sinceMs: 9_000 });
  });

  it('does not grow by a response that comes late', () => {
    const reachability = bridge(4_000);
    reachability.record('b', 4_100, words('a', 'b'));
    reachability.record('b', 2_000, words('a', 'x', 9));
    expect(reachability.longest(4_500)?.leader).toBe('a');
    reachability.record('a', 4_400, null);
    expect(reachability.longest(4_500)).toMatchObject({ leader: 'b', sinceMs: 4_100 });
  });
});
