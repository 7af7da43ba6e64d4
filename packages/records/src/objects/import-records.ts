import { hasApplyVersion } from '../cluster/apply-version';

/** Records of an import from another store. See docs/decisions/0041-import.md. */

/** The lease of the gateway that runs the import. */
export const IMPORT_LEASE = 'import';

/** Sort keys (`sequence`) per millisecond, which order a key's versions with equal timestamps. */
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
  /** The sequence of the previously imported `null` version that this version replaces. */
  readonly replaces?: number | undefined;
  /** Replaces a future-dated `lastModifiedMs` in point-in-time reads. Since apply version 28. */
  readonly existsSinceMs?: number;
}

/** A retry record for a key whose import had problems, or that the source's listings may omit. */
export interface KeyReport {
  /** One sentence for each thing that could not be imported. */
  readonly problems: readonly string[];
  /** A digest of the key's versions at the source when the report was made. */
  readonly stamp: string;
  readonly attempts: number;
  readonly retryMs: number;
}

/** The per-key import state that an index group keeps while a bucket is imported. */
export interface ImportedKey {
  readonly key: string;
  /** When the key was closed to the import, because a client deleted or changed a version. */
  readonly sealedMs?: number | undefined;
  readonly report?: KeyReport | undefined;
}

/**
 * A key's state during an import. `following`: it mirrors the source. `written`: a client has added
 * a version, and older ones may still arrive. `sealed`: closed to the import.
 */
export type KeyState = 'following' | 'written' | 'sealed';

/** Accepted version ids: ours, AWS's and Ceph's; MinIO's UUIDs; some other stores' long ids. */
const VERSION_ID = /^(?:null|[\w.-]{31,32}|[0-9a-f]{8}-[0-9a-f-]{27}|[\w.+/=-]{40,128})$/;
/** Timestamps, such as `1798588051.07791` of OpenStack Swift. */
const NUMERIC_VERSION_ID = /^\d{10,20}(?:\.\d{1,9})?$/;
const NUMERIC_IDS_APPLY_VERSION = 28;

/** True for a version id of this store, or of one that we can import. */
export function isVersionId(text: unknown): text is string {
  return typeof text === 'string' && (VERSION_ID.test(text) || isNumericVersionId(text));
}

/** True for a version id that is a timestamp. Release 1.0 refuses these. */
export function isNumericVersionId(versionId: string): boolean {
  return NUMERIC_VERSION_ID.test(versionId);
}

/** True once no metadata node runs 1.0, whose state would diverge on a numeric version id. */
export function storesNumericIds(settings: { readonly applyVersion?: number }): boolean {
  return hasApplyVersion(settings, NUMERIC_IDS_APPLY_VERSION);
}
