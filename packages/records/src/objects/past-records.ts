/** What a bucket knows of its past. See docs/decisions/0040-rewind-and-recovery-window.md. */
import type { DocumentKind } from '../cluster/document-kind';
import { hasOnly, isName, isText } from '../field-checks';
import type { VersionHead } from './object-records';

/** The kind of the one root document that has the days of the default recovery window. */
export const RECOVERY_WINDOW: DocumentKind<number> = 'recovery-window';
export const DEFAULT_WINDOW = 'default';
export const WINDOW_DAYS_MAX = 3_650;

/** A request to shorten a recovery window. It is due when it is as old as the window is long. */
export interface PendingWindow {
  /** The new length. Null gives a bucket the default. */
  readonly days: number | null;
  readonly requestedMs: number;
}

/** The documents of pending requests, named by bucket id or {@link DEFAULT_WINDOW}. */
export const PENDING_WINDOW: DocumentKind<PendingWindow> = 'pending-window';

/** The time that one count of changes covers. */
export const CHANGE_COUNT_MS = 60_000;
/** A command for several keys has at most so many, so that it holds up no other for long. */
export const KEYS_PER_COMMAND_MAX = 100;

/** A command carries it when its bucket has versioning or a recovery window. */
export interface Tracking {
  /** The owner of the bucket. The records of its past count against this account. */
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

/** The time of a read. */
export interface PastTime {
  readonly timeMs: number;
  /** False treats the versions in the recovery window as gone. */
  readonly withKept: boolean;
}

/** Names a version that was removed. Its id does not, because the id `null` passes on. */
export interface RemovedVersionId {
  readonly key: string;
  readonly sequence: number;
  /** The serial of the log entry that removed it. */
  readonly serial: number;
}

/** The overwrites and deletes of one author in one {@link CHANGE_COUNT_MS}. */
export interface ChangeCount {
  readonly author: string;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly overwrites: number;
  /** Of keys: delete markers over an object, and deletes without versioning. */
  readonly deletes: number;
  /** Deletes by version id, which are for good. */
  readonly versionDeletes: number;
}

/** What a rewind must do with a key. */
export type RewindStep = { readonly key: string } & (
  | {
      /**
       * `keep`: it is as it was. `gone`: its old version was deleted for good. `written`: somebody
       * has changed it since the rewind began.
       */
      readonly action: 'keep' | 'gone' | 'written';
    }
  | {
      readonly action: 'restore' | 'remove';
      readonly sizeBytes: number;
      /** Null when this rewind has done it already. */
      readonly change: RewindChange | null;
    }
);

export interface RewindChange {
  /** The sequence of the current version; 0 when the key has none. */
  readonly currentSequence: number;
  /** The version to bring back; null removes the key. `serial` is set for a removed one. */
  readonly source: {
    readonly versionId: string;
    readonly sequence: number;
    readonly serial: number | null;
    /** What the rules of replication ask for. */
    readonly traits: Pick<VersionHead, 'tags' | 'storageClass' | 'accessTier' | 'encryption'>;
  } | null;
}
