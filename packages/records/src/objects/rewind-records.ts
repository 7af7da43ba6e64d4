/** Point-in-time reads and rewinds. See docs/decisions/0040-rewind-and-recovery-window.md. */
import type { DocumentKind } from '../cluster/document-kind';
import { hasOnly, isName, isText } from '../field-checks';
import type { VersionHead } from './object-records';

/** The document that stores the cluster's default recovery window, in days. */
export const RECOVERY_WINDOW: DocumentKind<number> = 'recovery-window';
export const DEFAULT_WINDOW = 'default';
export const WINDOW_DAYS_MAX = 3_650;

/** A request to shorten a recovery window. It takes effect after the current window's length. */
export interface PendingWindow {
  /** The recovery window's new length. Null gives a bucket the default. */
  readonly days: number | null;
  readonly requestedMs: number;
}

/** Pending requests to shorten a recovery window, by bucket id or {@link DEFAULT_WINDOW}. */
export const PENDING_WINDOW: DocumentKind<PendingWindow> = 'pending-window';

/** The time interval over which a `ChangeCount` aggregates overwrites and deletes. */
export const CHANGE_COUNT_MS = 60_000;
/** Most keys in a multi-key command, so that it does not delay other commands for long. */
export const KEYS_PER_COMMAND_MAX = 100;

/** What a command needs to record history, in a bucket with versioning or a recovery window. */
export interface Tracking {
  /** The bucket owner, whose quota is charged for the history records. */
  readonly account: string;
  /** An access key id, or `anonymous`, `lifecycle`, `rewind` or the name of a service. */
  readonly author: string;
  /** True when the bucket has a recovery window, which then keeps what the command removes. */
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
  /** False treats the versions in the recovery window as gone. */
  readonly withKept: boolean;
}

/** Identifies a removed version. Its version id does not, because the id `null` is reused. */
export interface RemovedVersionId {
  readonly key: string;
  readonly sequence: number;
  /** The number of the log entry that removed the version, unique across disaster recoveries. */
  readonly serial: number;
}

/** The overwrites and deletes of one author in one {@link CHANGE_COUNT_MS}. */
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
       * Why the key is skipped. `keep`: it is unchanged since the target time. `gone`: its old
       * version was permanently deleted. `written`: it was changed after the rewind began.
       */
      readonly action: 'keep' | 'gone' | 'written';
    }
  | {
      readonly action: 'restore' | 'remove';
      readonly sizeBytes: number;
      /** The change to apply; null when this rewind has already applied it. */
      readonly change: RewindChange | null;
    }
);

export interface RewindChange {
  /** The sequence of the current version; 0 when the key has none. */
  readonly currentSequence: number;
  /** The version to restore; null deletes the key. `serial` is set if that version was deleted. */
  readonly source: {
    readonly versionId: string;
    readonly sequence: number;
    readonly serial: number | null;
    /** The attributes on which replication rules filter. */
    readonly traits: Pick<VersionHead, 'tags' | 'storageClass' | 'accessTier' | 'encryption'>;
  } | null;
}
