import type { MetadataStatus } from '@azimuth/records';

type ReplicaStatus = MetadataStatus['groups'][number];

/** The status of a metadata node that has nothing to report, with these fields changed. */
export function makeMetadataStatus(fields: Partial<MetadataStatus>): MetadataStatus {
  const volume = {
    room: 'ample',
    capacityBytes: 2 ** 30,
    freeBytes: 2 ** 29,
    neededBytes: 0,
  } as const;
  const lists = { groups: [], findings: [], metadataNodes: [], storage: [] };
  return { nodeId: 'm', zone: 'a', volume, ...lists, ...fields };
}

/** The status of a healthy replica that leads `root`, with these fields changed. */
export function makeReplicaStatus(fields: Partial<ReplicaStatus>): ReplicaStatus {
  const integrity = { isDamaged: false, applyVersion: 1, digests: [], stateScans: [] };
  const membership = {
    configurationIndex: 0,
    isSettled: true,
    voters: [],
    learners: [],
    members: [],
  };
  const log = { term: 1, commitIndex: 1, lastApplied: 1 };
  return { group: 'root', role: 'leader', leader: null, integrity, membership, ...log, ...fields };
}
