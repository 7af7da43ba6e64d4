import { hasApplyVersion } from '../cluster/apply-version';

/** Records of an import from another store. See docs/decisions/0041-import.md. */

/** The lease of the gateway that runs the import. */
export const IMPORT_LEASE = 'import';

/** A sequence has the time of its version, and then a place among those of that millisecond. */
export const SEQUENCES_PER_MS = 2 ** 11;
export const SEQUENCES_PER_PLACE = 2 ** 3;

export const PROBLEMS_PER_KEY_MAX = 16;
export const PROBLEM_LENGTH_MAX = 400;

/** What an import keeps of a version of its source. */
export interface ImportedOrigin {
  readonly versionId: string;
  readonly lastModifiedMs: number;
  /** The importer chooses it, because only a listing of the source tells the order. */
  readonly sequence: number;
  /** For the id `null`: the sequence of the imported version that has this id now. */
  readonly replaces?: number | undefined;
  /** See `VersionHead.existsSinceMs`. Since apply version 28. */
  readonly existsSinceMs?: number;
}

/** Asks the import to look at a key again. Without problems, no listing may show the key. */
export interface KeyReport {
  /** One sentence for each thing that did not come along. */
  readonly problems: readonly string[];
  /** A digest of the versions that the source had then. */
  readonly stamp: string;
  readonly attempts: number;
  readonly retryMs: number;
}

/** What an index group knows of a key beside its versions, while the bucket is imported. */
export interface ImportedKey {
  readonly key: string;
  /** Since then, the import leaves the key alone: a client has deleted or changed a version. */
  readonly sealedMs?: number | undefined;
  readonly report?: KeyReport | undefined;
}

/**
 * `following`: the source decides what the key is. `written`: a client has put a version on top,
 * and older ones may still arrive. `sealed`: nothing arrives any more.
 */
export type KeyState = 'following' | 'written' | 'sealed';

/** As ours, those of AWS and of Ceph; the UUIDs of MinIO; the long ones of some other stores. */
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
