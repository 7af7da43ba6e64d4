import { silentLogger, systemClock } from '@azimuth/common';
import { makeMetadataStatus, makeReplicaStatus } from '@azimuth/testkit';

import type { AnyEndpoint } from '../src/group-endpoint';
import { FindingsLog } from '../src/integrity/findings-log';
import { IntegrityGuard, integrityOf } from '../src/integrity/integrity-guard';

const THREE = ['n1', 'n2', 'n3'];

/** The leader `n1`. All voters have its whole log. */
function corruptLeader(voters: readonly string[]): AnyEndpoint {
  const members = voters.map((nodeId) => ({ nodeId, matchIndex: 9, applyLag: 0, isAlive: true }));
  const configuration = { voters, outgoing: null, learners: [] };
  const group = {
    status: () => ({ role: 'leader', term: 1, commitIndex: 9, isDamaged: false }),
    membership: () => ({ configuration, configurationIndex: 1, isSettled: true, members }),
    failedEntry: () => null,
    hasCorruptFile: () => true,
  };
  const machine = { applyVersion: 1, digests: [], stateScan: { recent: [] } };
  return { name: 'root', group, machine } as unknown as AnyEndpoint;
}

it.each([
  ['is rebuilt from two healthy peers', THREE, {}, ['root']],
  ['stays while it is one of two voters', ['n1', 'n2'], {}, []],
  ['stays while a peer is being rebuilt', THREE, { isDamaged: true }, []],
  ['stays while a peer is corrupt too', THREE, { hasRottenFile: true }, []],
])('G5: a replica with a corrupt file %s', async (_, voters, ofPeers, expected) => {
  const endpoint = corruptLeader(voters);
  const integrity = { ...integrityOf(endpoint), hasRottenFile: false, ...ofPeers };
  const groups = [makeReplicaStatus({ group: 'root', role: 'follower', integrity })];
  const peers = voters.slice(1).map((nodeId) => makeMetadataStatus({ nodeId, groups }));
  const rebuilt: string[] = [];
  const done = (): Promise<void> => Promise.resolve();
  await new IntegrityGuard({
    ...{
      nodeId: 'n1',
      endpoints: () => [endpoint],
      periodMs: 1,
      findings: new FindingsLog(systemClock),
    },
    ...{ clock: systemClock, logger: silentLogger, onCorrupt: () => undefined },
    fetchPeerStatuses: () => Promise.resolve(peers),
    driver: {
      ...{ isRunning: true, verifyLog: done, verifySnapshots: done, verifyVotes: () => undefined },
      rebuildReplica: (group) => done().then(() => void rebuilt.push(group)),
    },
  }).compare();
  expect(rebuilt).toEqual(expected);
});
