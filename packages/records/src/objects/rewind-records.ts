/** Point-in-time reads and rewinds. See docs/decisions/0040-rewind-and-recovery-window.md. */
import type { DocumentKind } from '../cluster/document-kind';
import { hasOnly, isName, isText } from '../field-checks';
import type { VersionHead } from './object-records';

/** The kind of metadata record that sets how many days deleted data is restorable by default. */
export const RECOVERY_WINDOW: DocumentKind<number> = 'recovery-window';
export const DEFAULT_WINDOW = 'default';
export const WINDOW_DAYS_MAX = 3_650;

/** A request to shorten the undelete period. It is delayed by the period's current length. */
export interface PendingWindow {
  /** How long deleted versions will stay recoverable. Null selects the cluster's default. */
  readonly days: number | null;
  readonly requestedMs: number;
}

/** Pending requests to shorten the undelete period, by bucket id or `DEFAULT_WINDOW`. */
export const PENDING_WINDOW: DocumentKind<PendingWindow> = 'pending-window';

/** The time interval over which a `ChangeCount` aggregates overwrites and deletes. */
export const CHANGE_COUNT_MS = 60_000;
/** Most keys in a multi-key command, so that it does not delay other commands for long. */
export const KEYS_PER_COMMAND_MAX = 100;

/** What a write needs to record its change for point-in-time reads and restores of the bucket. */
export interface Tracking {
  /** The bucket owner, whose quota is charged for the stored history of removed versions. */
  readonly account: string;
  /** Who writes: an access key id, `anonymous`, or a service such as `lifecycle` or `rewind`. */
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
  /** Deletes without a version id that removed an object or hid it behind a delete marker. */
  readonly deletes: number;
  /** Permanent deletes by version id. */
  readonly versionDeletes: number;
}

/** What a point-in-time restore of a bucket must do with one key. */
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
      /** The change to make to the key; null if it has been made already. */
      readonly change: RewindChange | null;
    }
);

export interface RewindChange {
  /** The sort key of the object's current version; 0 when it has none. */
  readonly currentSequence: number;
  /**
   * The version to make current again; null to delete the key. If that version has been deleted or
   * overwritten, `serial` identifies the log entry that removed it (see `RemovedVersionId`).
   */
  readonly source: {
    readonly versionId: string;
    readonly sequence: number;
    readonly serial: number | null;
    /** The attributes on which replication rules filter. */
    readonly traits: Pick<VersionHead, 'tags' | 'storageClass' | 'accessTier' | 'encryption'>;
  } | null;
}
