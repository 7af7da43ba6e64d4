import { hasApplyVersion } from '../cluster/apply-version';

/** Records of an import from another store. See docs/decisions/0041-import.md. */

/** The lease of the gateway that runs the import. */
export const IMPORT_LEASE = 'import';

/** Sequence numbers available per millisecond, to order a key's versions with equal timestamps. */
export const SEQUENCES_PER_MS = 2 ** 11;
export const SEQUENCES_PER_POSITION = 2 ** 3;

export const PROBLEMS_PER_KEY_MAX = 16;
export const PROBLEM_LENGTH_MAX = 400;

/** The identity and timestamps that an imported version had at its source. */
export interface ImportedOrigin {
  readonly versionId: string;
  readonly lastModifiedMs: number;
  /** The version's sort key. The importer sets it, as only a source listing shows the order. */
  readonly sequence: number;
  /** The sort key of the previously imported version with id `null` that this one overwrites. */
  readonly replaces?: number | undefined;
  /**
   * The creation time that point-in-time reads use if `lastModifiedMs` was in the future at import.
   * Set only once the whole cluster runs state machine version 28 (`APPLY_VERSION`) or later.
   */
  readonly existsSinceMs?: number;
}

/** Marks a key for another import attempt: it had problems, or the source may fail to list it. */
export interface KeyReport {
  /** One sentence for each thing that could not be imported. */
  readonly problems: readonly string[];
  /** A digest of the key's source versions at the last import attempt, to detect changes. */
  readonly stamp: string;
  readonly attempts: number;
  readonly retryMs: number;
}

/** The per-key import state that an index group keeps while a bucket is imported. */
export interface ImportedKey {
  readonly key: string;
  /** When a client deleted or changed a version. From then on the import leaves the key alone. */
  readonly sealedMs?: number | undefined;
  readonly report?: KeyReport | undefined;
}

/**
 * A key's state during an import. `following`: it mirrors the source. `written`: a client added a
 * version, so only older ones are still imported. `sealed`: the import may no longer change it.
 */
export type KeyState = 'following' | 'written' | 'sealed';

/** Accepted version ids: ours, AWS's and Ceph's; MinIO's UUIDs; some other stores' long ids. */
const VERSION_ID = /^(?:null|[\w.-]{31,32}|[0-9a-f]{8}-[0-9a-f-]{27}|[\w.+/=-]{40,128})$/;
/** Timestamps, such as `1798588051.07791` of OpenStack Swift. */
const NUMERIC_VERSION_ID = /^\d{10,20}(?:\.\d{1,9})?$/;
const NUMERIC_IDS_APPLY_VERSION = 28;

/** True for a version id in the format of Azimuth, or of an object store that it imports from. */
export function isVersionId(text: unknown): text is string {
  return typeof text === 'string' && (VERSION_ID.test(text) || isNumericVersionId(text));
}

/** True for a version id that is a timestamp. Release 1.0 refuses these. */
export function isNumericVersionId(versionId: string): boolean {
  return NUMERIC_VERSION_ID.test(versionId);
}

/**
 * True once all metadata nodes accept imported all-digit version ids. Release 1.0 rejects them, so
 * storing one while any node still runs 1.0 would make the replicas diverge.
 */
export function storesNumericIds(settings: { readonly applyVersion?: number }): boolean {
  return hasApplyVersion(settings, NUMERIC_IDS_APPLY_VERSION);
}
