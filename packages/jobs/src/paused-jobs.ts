import { Documents } from '@azimuth/clients';
import type { ClusterView, DocumentAccess } from '@azimuth/clients';
import { PAUSED_JOB } from '@azimuth/records';

/**
 * The jobs that an operator can pause, with what each does. Their work only waits meanwhile. Jobs
 * that would drop something, such as the audit trail, are not here.
 */
export const PAUSABLE_JOBS = {
  repair: 'rebuilds missing shards',
  verify: 'reads back all shards of a placement group after its repair',
  reconcile: 'compares the shard lists of the disks with the metadata',
  backfill: 'moves slots to other disks',
  restripe: 'moves blobs that were written during an outage',
  garbage: 'deletes the shards of deleted versions',
  orphans: 'deletes the shards of uploads that were never committed',
  strays: 'deletes shards that moved slots have left behind',
  lifecycle: 'expires and transitions versions',
  encryption: 'encrypts versions, and wraps their keys again',
  replication: 'copies versions to other regions',
  inventories: 'writes inventories',
} as const;

/**
 * The pauses in the root group: for the name of a job, the wall time at which its pause ends. Each
 * has an end, so that one that was forgotten does not stop repair for good.
 */
export function pausedJobs(access: DocumentAccess): Documents<number> {
  return new Documents(access, PAUSED_JOB);
}

export function isPaused(view: ClusterView, name: string, wallMs: number): boolean {
  return Number(view.documents().get(`${PAUSED_JOB}/${name}`)) > wallMs;
}
