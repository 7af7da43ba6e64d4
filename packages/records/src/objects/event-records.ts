import type { AccessTier } from './lifecycle-records';
import type { Retention } from './lock-records';

/** Events that change no version. Only notifications tell of them. Their `versionId` is empty. */
export type NoticeKind = 'part-stored' | 'upload-aborted' | 'absent-key-deleted';

/** The kinds of entries in a bucket's event log. */
export type VersionEventKind =
  | NoticeKind
  | 'created'
  | 'marker-created'
  | 'deleted'
  | 'tags-changed'
  | 'acl-changed'
  | 'lock-changed'
  | 'transitioned'
  | 'restore-requested'
  | 'restore-completed'
  | 'restore-expired'
  | 'copy-requested'
  | 'copy-failed'
  | 'copy-overdue'
  | 'copy-arrived-late';

/**
 * One change to a version. A `created` or `marker-created` event with the version id `null` implies
 * that any earlier `null` version of the key was overwritten (V-5).
 */
export interface VersionEvent {
  /** Position in the event log. A bucket has one log per index group, numbered without gaps. */
  readonly position: number;
  readonly event: VersionEventKind;
  readonly key: string;
  readonly versionId: string;
  readonly sequence: number;
  readonly timeMs: number;
  /** Set when a lifecycle rule made the change, rather than a client (L-24). */
  readonly cause?: 'lifecycle';
  readonly details?: EventDetails;
  /** True when a split has moved the key to another index group, whose log has this event too. */
  readonly isMoved?: true;
}

/** A bucket logs event details (size, ETag, etc.) if it has a consumer with this name prefix. */
export const DETAILED_CONSUMER = 'notify:';

/**
 * Name prefix of the event log consumers that serve ListenBucketNotification. It starts with
 * `notify::`, so it cannot clash with `notify:TARGET`: target names contain no colon.
 */
export const LISTENER_CONSUMER = `${DETAILED_CONSUMER}:listeners:`;

export function isListenerConsumer(name: string): boolean {
  return name.startsWith(LISTENER_CONSUMER);
}

/** Replication reads a bucket's event log under the consumer name `replication:DESTINATION`. */
export const REPLICATION_CONSUMER = 'replication:';
/** Name of the lease whose holder, a gateway, sends notifications, inventories and audits. */
export const REPORTS_LEASE = 'reports';
/** The type of metadata record that pauses a background job. */
export const PAUSED_JOB = 'paused-job';
/** The type of metadata record by which a job's leader asks other processes to share the work. */
export const CALL_FOR_HELP = 'call-for-help';

/** The facts for a notification. The version may be gone by the time of its delivery. */
export interface EventDetails {
  /** Orders the events of a key (N-7). */
  readonly logIndex: number;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly storageClass: string;
  readonly accessTier?: AccessTier | undefined;
  readonly restoredUntilMs?: number | undefined;
  readonly request?: EventRequest | undefined;
  /** Set for `lock-changed`: the new retention. */
  readonly retention?: Retention | undefined;
  readonly uploadId?: string | undefined;
  readonly partNumber?: number | undefined;
}

/** The S3 request that caused a change to an object, as recorded in the bucket's event log. */
export interface EventRequest {
  readonly operation: string;
  readonly requestId: string;
  readonly principalId: string;
  readonly sourceIp: string;
}

/** The bounds of a bucket's event log in one index group, and its consumers' positions. */
export interface EventLogSummary {
  readonly bucketId: string;
  /** Position of the oldest event in the log. A consumer before it has missed events. */
  readonly first: number;
  readonly next: number;
  readonly consumers: readonly {
    readonly name: string;
    /** Position of the first event that the consumer has not handled yet. */
    readonly position: number;
  }[];
}

export interface EventLogFilter {
  /** Selects only the event logs that have a consumer whose name starts with this prefix. */
  readonly consumerPrefix?: string | undefined;
  /** Keeps a log if, for any pair, its bucket is `owner`'s and `consumer` has unhandled events. */
  readonly waitingFor?: readonly (readonly [owner: string, consumer: string])[] | undefined;
}
