import { Documents } from '@azimuth/cluster-client';
import type { ClusterView, DocumentAccess } from '@azimuth/cluster-client';
import { DELETION_HOLD, PAUSED_JOB } from '@azimuth/records';

/** The jobs that an operator can pause, with descriptions. Pausing them must never lose data. */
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
 * The stored job pauses: for each job name, the wall time at which its pause expires. Every pause
 * expires, so that a forgotten one cannot stop repair permanently.
 */
export function pausedJobs(access: DocumentAccess): Documents<number> {
  return new Documents(access, PAUSED_JOB);
}

/**
 * The jobs suspended after a metadata recovery or restore, because with rolled-back metadata they
 * could destroy live data. They would take newer shards for orphans, and miss that a retention was
 * extended, a lifecycle rule removed, a KMS key's deletion cancelled, or an import ended.
 */
const HELD_JOBS: readonly string[] = [
  'garbage',
  'orphans',
  'lifecycle',
  'windows',
  'keys',
  'import',
];

/** True while background deletion is paused: after a metadata recovery, until manually resumed. */
export function isDeletionHeld(view: Pick<ClusterView, 'documents'>): boolean {
  return view.documents().has(DELETION_HOLD);
}

export function isPaused(view: ClusterView, name: string, wallMs: number): boolean {
  if (isDeletionHeld(view) && HELD_JOBS.includes(name)) return true;
  return Number(view.documents().get(`${PAUSED_JOB}/${name}`)) > wallMs;
}
