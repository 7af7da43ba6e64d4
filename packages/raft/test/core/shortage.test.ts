import { CoreCluster } from './core-cluster';

describe('space for the log, as its leader sees it', () => {
  const shortageWith = (
    shortages: Readonly<Record<string, number>>,
    dead: string[] = [],
  ): number => {
    const cluster = new CoreCluster();
    cluster.elect('n1');
    for (const id of dead) cluster.isolate(id);
    for (const [id, shortage] of Object.entries(shortages)) cluster.node(id).noteShortage(shortage);
    cluster.tick(40);
    expect(cluster.node('n1').role).toBe('leader');
    return cluster.node('n1').shortage;
  };

  it.each([
    ['nobody is short', {}, [], 0],
    ['a minority is short', { n2: 3 }, [], 0],
    ['the leader alone is short', { n1: 1 }, [], 0],
    ['a majority is short', { n1: 1, n2: 2 }, [], 1],
    ['all are, one less than the others', { n1: 3, n2: 2, n3: 1 }, [], 2],
    ['one is short and another is dead', { n2: 2 }, ['n3'], 2],
    ['one is dead', {}, ['n3'], 0],
  ])('%s', (_what, shortages, dead, expected) => {
    expect(shortageWith(shortages, dead)).toBe(expected);
  });

  it('follows a follower that has space again', () => {
    const cluster = new CoreCluster();
    cluster.elect('n1');
    for (const id of ['n2', 'n3']) cluster.node(id).noteShortage(1);
    cluster.tick(10);
    expect(cluster.node('n1').shortage).toBe(1);
    cluster.node('n2').noteShortage(0);
    cluster.tick(10);
    expect(cluster.node('n1').shortage).toBe(0);
  });
});
