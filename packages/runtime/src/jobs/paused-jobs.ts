import { Documents } from '@azimuth/cluster-client';
import type { ClusterView, DocumentAccess } from '@azimuth/cluster-client';
import { DELETION_HOLD, PAUSED_JOB } from '@azimuth/records';

/**
 * The jobs that an operator can pause, with what each does. Their work only waits meanwhile. Jobs
 * that would drop something, such as the audit trail, are not here.
 */
export const PAUSABLE_JOBS = {
  repair: 'rebuilds missing shards',
  verify: 'reads back the shards that were written during an outage',
  reconcile: 'compares the disks of each placement group, to find missing shards',
  backfill: 'moves slots to other disks',
  restripe: 'moves blobs that were written during an outage',
  convert: 'rewrites stored objects after a change of the profile',
  garbage: 'deletes the shards of deleted versions',
  orphans: 'deletes the shards of uploads that were never committed',
  strays: 'deletes shards that moved slots have left behind',
  lifecycle: 'expires and transitions versions',
  rewind: 'rewinds buckets',
  windows: 'releases what recovery windows have kept for long enough',
  bodies: 'moves old inline bodies from the metadata to the storage disks',
  encryption: 'encrypts versions, and wraps their keys again',
  replication: 'copies versions to other regions',
  import: 'copies buckets from another store',
  inventories: 'writes inventories',
  backup: 'backs up the metadata onto the storage disks',
} as const;

/**
 * The pauses in the root group: for the name of a job, the wall time at which its pause ends. Each
 * has an end, so that one that was forgotten does not stop repair for good.
 */
export function pausedJobs(access: DocumentAccess): Documents<number> {
  return new Documents(access, PAUSED_JOB);
}

/**
 * The jobs that wait after a recovery or a restore. Older metadata takes newer shards for orphans.
 * It may also have lost a longer retention, or the end of a lifecycle rule or of a key's deletion,
 * or of an import.
 */
const HELD_JOBS: readonly string[] = [
  'garbage',
  'orphans',
  'lifecycle',
  'windows',
  'keys',
  'import',
];

/** True from a recovery or a restore until an operator has finished it. */
export function isDeletionHeld(view: Pick<ClusterView, 'documents'>): boolean {
  return view.documents().has(DELETION_HOLD);
}

export function isPaused(view: ClusterView, name: string, wallMs: number): boolean {
  if (isDeletionHeld(view) && HELD_JOBS.includes(name)) return true;
  return Number(view.documents().get(`${PAUSED_JOB}/${name}`)) > wallMs;
}
