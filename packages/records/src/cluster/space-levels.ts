import type { Command } from '../commands/command';
import type { IndexCommandName, IndexCommands } from '../commands/index-commands';
import type { RootCommandName, RootCommands } from '../commands/root-commands';

/**
 * The free space on the volume of a metadata node. `ample`: enough for everything. `short`: only
 * the reserve for deletes and other urgent writes is left. `scarce`: less than half of that is
 * left. `exhausted`: the node can only store its Raft votes. Nodes send a level as its index in
 * this list, so keep the order.
 */
export const SPACE_LEVELS = ['ample', 'short', 'scarce', 'exhausted'] as const;
export type SpaceLevel = (typeof SPACE_LEVELS)[number];

export interface VolumeStatus {
  readonly room: SpaceLevel;
  readonly capacityBytes: number;
  /** Free space on the volume, including the reserve for deletes and other urgent writes. */
  readonly freeBytes: number;
  /** The free space below which the node rejects commands that make the metadata grow. */
  readonly neededBytes: number;
}

type Commands = RootCommands & IndexCommands;
type MinSpaceLevel<Args> = SpaceLevel | ((args: Args) => SpaceLevel);

/**
 * The lowest free space level at which each command is accepted. From most to least space:
 *
 * - `ample`: for commands that add data that is not removed automatically.
 * - `short`: for important ones that add little, such as revoking access or completing an upload.
 * - `scarce`: for those that free space, or replace a record by another of the same size.
 */
const MIN_SPACE_LEVELS: {
  readonly [Name in keyof Commands]: MinSpaceLevel<Commands[Name]['args']>;
} = {
  InitializeCluster: 'scarce',
  CreateBucket: 'ample',
  // Allowed even when space is `short` (low), so that public access can still be blocked.
  SetBucketConfiguration: ({ document }) => (document === null ? 'scarce' : 'short'),
  // Allowed even when disk space is `short` (low), so that an access key can still be revoked.
  CommitIdentities: 'short',
  SetBucketVersioning: 'scarce',
  MarkBucketDeleting: 'scarce',
  RemoveBucket: 'scarce',
  UndeleteBucket: 'scarce',
  ForgetBucket: 'scarce',
  // Allowed on a nearly full disk, because keeping deleted data for a shorter time frees space.
  SetRecoveryWindow: 'scarce',
  RequestRecoveryWindow: 'scarce',
  ApplyPendingWindow: 'scarce',
  BeginRewind: 'ample',
  RegisterNode: 'scarce',
  SetNodeState: 'scarce',
  SetDiskState: 'scarce',
  OpenGroups: 'short',
  SealGroup: 'scarce',
  BeginBackfill: 'scarce',
  FinishBackfill: 'scarce',
  RemoveGroup: 'scarce',
  SetIntent: 'scarce',
  SetRegionMode: 'scarce',
  AcceptGroupLoss: 'scarce',
  ConfirmEmptied: 'scarce',
  ConfirmDrained: 'scarce',
  ConfirmConverted: 'scarce',
  ReportUsage: 'scarce',
  RemoveDisk: 'scarce',
  RemoveNode: 'scarce',
  AddZone: 'scarce',
  RemoveZone: 'scarce',
  ChangeMetadataNodes: 'scarce',
  RegisterMetadataNode: 'scarce',
  AcquireLease: 'scarce',
  ReportRepair: 'scarce',
  SaveGroupCheck: 'scarce',
  MarkHistory: 'scarce',
  AcceptClock: 'scarce',
  RequestVerification: 'scarce',
  // Allow lifecycle scans even when disk space is scarce, because they delete data.
  BeginBucketScan: ({ purpose }) => (purpose.startsWith('lifecycle') ? 'scarce' : 'ample'),
  SetStorageClass: 'short',
  SetErasureProfile: 'short',
  SaveBucketScan: 'scarce',
  RaiseApplyVersion: 'scarce',
  WantIndexGroups: 'short',
  RecordSplit: 'scarce',
  SetDocument: 'short',
  Reseal: 'short',
  StartMeter: 'short',
  CorrectMeter: 'scarce',
  ReserveRoom: 'short',
  SetEncryption: ({ data }) => (data === null ? 'short' : 'ample'),

  CommitVersion: 'ample',
  // A delete marker adds a record, so it needs more free space than a permanent delete.
  DeleteVersion: ({ versioning, versionId }) =>
    versioning === 'unversioned' || versionId !== null ? 'scarce' : 'short',
  UpdateVersion: 'short',
  ApplyLifecycle: ({ effect }) => (effect.kind === 'delete' ? 'scarce' : 'short'),
  RestoreVersion: 'short',
  MoveBody: 'scarce',
  RewindKeys: 'ample',
  ExpireVersions: 'scarce',
  PurgeVersions: 'scarce',
  OpenImport: 'ample',
  CloseImport: 'scarce',
  FollowSource: 'short',
  ReportImportedKey: ({ report }) => (report === null ? 'scarce' : 'ample'),
  SettleRestore: 'scarce',
  NoteAccess: 'short',
  CreateUpload: 'ample',
  CommitPart: 'ample',
  // Allowed on less free space than CommitPart, as one version record replaces the part records.
  CompleteUpload: 'short',
  AbortUpload: 'scarce',
  FenceBucket: 'scarce',
  MarkBlobsLost: 'scarce',
  MarkBlobsFound: 'scarce',
  FenceGroup: 'scarce',
  FenceRegion: 'scarce',
  SetEventConsumer: ({ isActive }) => (isActive ? 'ample' : 'scarce'),
  AdvanceEventConsumer: 'scarce',
  AcknowledgeOutbox: 'scarce',
  ReportMissingShards: 'short',
  ReplaceBlob: 'short',
  SplitGroup: 'ample',
  SweepGroup: 'short',
};

/** True when a validated command is accepted at this free space level. */
export function isAcceptedAt(level: SpaceLevel, { name, args }: Command): boolean {
  if (level === 'ample') return true;
  const least = MIN_SPACE_LEVELS[
    name as RootCommandName | IndexCommandName
  ] as MinSpaceLevel<unknown>;
  const minLevel = typeof least === 'function' ? least(args) : least;
  return SPACE_LEVELS.indexOf(level) <= SPACE_LEVELS.indexOf(minLevel);
}
