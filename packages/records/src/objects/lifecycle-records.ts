/** The storage classes of S3. `s3-protocol` defines their meaning. */
export const STORAGE_CLASS_NAMES = [
  'STANDARD',
  'REDUCED_REDUNDANCY',
  'STANDARD_IA',
  'INTELLIGENT_TIERING',
  'ONEZONE_IA',
  'GLACIER_IR',
  'GLACIER',
  'DEEP_ARCHIVE',
] as const;
export type StorageClassName = (typeof STORAGE_CLASS_NAMES)[number];

/** The limit of `NewerNoncurrentVersions` (L-8). */
export const NEWER_VERSIONS_MAX = 100;
/** The longest period that RestoreObject accepts, as in AWS. */
export const RESTORE_DAYS_MAX = 30_000;
export const RESTORE_DELAY_MS_MAX = 7 * 24 * 3_600_000;

/** The retrieval tiers of RestoreObject, fastest first (S-7). */
export const RESTORE_TIERS = ['Expedited', 'Standard', 'Bulk'] as const;

/** The tiers of INTELLIGENT_TIERING, warmest first. */
export const ACCESS_TIERS = [
  'FREQUENT_ACCESS',
  'INFREQUENT_ACCESS',
  'ARCHIVE_INSTANT_ACCESS',
  'ARCHIVE_ACCESS',
  'DEEP_ARCHIVE_ACCESS',
] as const;
export type AccessTier = (typeof ACCESS_TIERS)[number];

/** The request to make an archived version readable for a time (S-6). */
export interface Restore {
  readonly tier: (typeof RESTORE_TIERS)[number];
  /** When the version becomes readable; null once the restore has completed. */
  readonly readyMs: number | null;
  readonly expiresMs: number;
}

/** A version's tiering and restore state, which changes after the write and is not replicated. */
export interface VersionTiering {
  /** When the version last moved to a storage class or an access tier. */
  readonly transitionedMs?: number | undefined;
  /** The version's INTELLIGENT_TIERING tier. Absent means FREQUENT_ACCESS. */
  readonly accessTier?: AccessTier | undefined;
  /** When the version was last read, updated at most once a day. Only for INTELLIGENT_TIERING. */
  readonly accessedMs?: number | undefined;
  readonly restore?: Restore | undefined;
}

export const TIERING_ATTRIBUTES: ReadonlySet<string> = new Set<keyof VersionTiering>([
  'transitionedMs',
  'accessTier',
  'accessedMs',
  'restore',
]);

/** What lifecycle does to a version. `add-marker` hides the current version (L-15). */
export type LifecycleEffect =
  | { readonly kind: 'delete' | 'add-marker' }
  | {
      readonly kind: 'transition';
      readonly storageClass: string;
      readonly accessTier?: AccessTier;
    };
