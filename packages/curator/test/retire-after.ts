import { retireGroups, SealedGroups } from '../src/moves/retire-groups';
import type { FakeCluster } from './fake-cluster';

/** Runs `retireGroups` now and `ageMs` later, and returns the root commands that it sent. */
export async function retireAfter(cluster: FakeCluster, ageMs: number): Promise<unknown[]> {
  const sealed = new SealedGroups();
  await retireGroups(cluster.context(), sealed);
  cluster.nowMs += ageMs;
  await retireGroups(cluster.context(), sealed);
  return cluster.rootCommands;
}
