/** Point-in-time reads and rewinds. See docs/decisions/0040-rewind-and-recovery-window.md. */
import type { DocumentKind } from '../cluster/document-kind';
import { hasOnly, isName, isText } from '../field-checks';
import type { VersionHead } from './object-records';

/** The document that stores the cluster's default recovery window, in days. */
export const RECOVERY_WINDOW: DocumentKind<number> = 'recovery-window';
export const DEFAULT_WINDOW = 'default';
export const WINDOW_DAYS_MAX = 3_650;

/** A request to shorten how long deleted data is kept. If that is now N days, it waits N days. */
export interface PendingWindow {
  /** The recovery window's new length. Null gives a bucket the default. */
  readonly days: number | null;
  readonly requestedMs: number;
}

/** Delayed cuts in how long deleted data stays recoverable, by bucket id or `DEFAULT_WINDOW`. */
export const PENDING_WINDOW: DocumentKind<PendingWindow> = 'pending-window';

/** The time interval over which a `ChangeCount` aggregates overwrites and deletes. */
export const CHANGE_COUNT_MS = 60_000;
/** Most keys in a multi-key command, so that it does not delay other commands for long. */
export const KEYS_PER_COMMAND_MAX = 100;

/** What a write needs to record its change for point-in-time reads and restores of the bucket. */
export interface Tracking {
  /** The bucket owner, whose quota is charged for recording overwrites and deletes. */
  readonly account: string;
  /** An access key id, or `anonymous`, `lifecycle`, `rewind` or the name of a service. */
  readonly author: string;
  /** True if the bucket keeps overwritten and deleted versions recoverable for some days. */
  readonly hasWindow: boolean;
}

export function isTracking(value: unknown): boolean {
  return (
    hasOnly(value, ['account', 'author', 'hasWindow']) &&
    isText(value['account']) &&
    isName(value['author']) &&
    typeof value['hasWindow'] === 'boolean'
  );
}

export interface PointInTime {
  readonly timeMs: number;
  /** True to include versions that are deleted but still recoverable. */
  readonly withKept: boolean;
}

/** Identifies a removed version. Its version id does not, because the id `null` is reused. */
export interface RemovedVersionId {
  readonly key: string;
  readonly sequence: number;
  /** The number of the log entry that removed the version, unique across disaster recoveries. */
  readonly serial: number;
}

/** Counts overwrites and deletes by one access key or service in one {@link CHANGE_COUNT_MS}. */
export interface ChangeCount {
  readonly author: string;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly overwrites: number;
  /** Key deletions: delete markers over an object, and deletes without versioning. */
  readonly deletes: number;
  /** Permanent deletes by version id. */
  readonly versionDeletes: number;
}

/** What a rewind must do with a key. */
export type RewindStep = { readonly key: string } & (
  | {
      /**
       * Why a point-in-time restore skips the key. `keep`: unchanged since the target time. `gone`:
       * its old version was permanently deleted. `written`: changed after the restore began.
       */
      readonly action: 'keep' | 'gone' | 'written';
    }
  | {
      readonly action: 'restore' | 'remove';
      readonly sizeBytes: number;
      /** The change to make to the key; null if this point-in-time restore already made it. */
      readonly change: RewindChange | null;
    }
);

export interface RewindChange {
  /** The sequence of the current version; 0 when the key has none. */
  readonly currentSequence: number;
  /** The version to restore; null to delete. `serial` is the log index of its removal, if any. */
  readonly source: {
    readonly versionId: string;
    readonly sequence: number;
    readonly serial: number | null;
    /** The attributes on which replication rules filter. */
    readonly traits: Pick<VersionHead, 'tags' | 'storageClass' | 'accessTier' | 'encryption'>;
  } | null;
}
