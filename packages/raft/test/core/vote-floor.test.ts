import { NO_FLOOR } from '../../src/core/vote-floor';
import { CoreCluster } from './core-cluster';

/** Only n3 still has the committed entry: n1 has forgotten it, and n2 never got it. */
function afterRestore(): CoreCluster {
  const cluster = new CoreCluster();
  cluster.elect('n3');
  cluster.isolate('n1');
  cluster.isolate('n2');
  cluster.propose('n3', 'acknowledged');
  for (const id of ['n1', 'n2', 'n3']) cluster.get(id).restart();
  for (const id of ['n1', 'n2']) cluster.heal(id);
  cluster.node('n1').setVoteFloor(cluster.node('n3').logEnds().last);
  return cluster;
}

function campaign(cluster: CoreCluster, id: string): string {
  cluster.node(id).campaign();
  cluster.settle();
  return cluster.node(id).role;
}

it.each(['n1', 'n2'])('a restored node does not help to elect %s, which lacks entries', (id) => {
  const cluster = afterRestore();
  expect(campaign(cluster, id)).not.toBe('leader');
  cluster.node('n1').setVoteFloor(NO_FLOOR);
  expect(campaign(cluster, id)).toBe('leader');
});

it('a restored node elects the node that has all entries', () => {
  const cluster = afterRestore();
  cluster.isolate('n2');
  expect(campaign(cluster, 'n3')).toBe('leader');
  cluster.tick(4);
  expect(cluster.appliedBy('n1')).toContain('acknowledged');
});

it.each([
  ['was committed', true],
  ['may not have been committed', false],
])('a leader that lacks an entry contradicts its holder only if it %s', (_, isCommitted) => {
  const cluster = afterRestore();
  const holder = cluster.node('n3');
  const { last } = holder.logEnds();
  const term = last.term + 1;
  const probe = {
    type: 'AppendEntries',
    ...{ from: 'n1', to: 'n3', term, leaderCommit: 0 },
    ...{ prevLogIndex: last.index - 1, prevLogTerm: last.term },
    entries: [{ index: last.index, term, data: new Uint8Array(0) }],
  } as const;
  expect(holder.contradicts(probe, isCommitted ? last : NO_FLOOR)).toBe(isCommitted);
  // The record of a commit says nothing about a log that lacks the entry.
  expect(holder.contradicts(probe, { ...last, term })).toBe(false);
  expect(holder.contradicts({ ...probe, term: last.term - 1 }, last)).toBe(false);
});
