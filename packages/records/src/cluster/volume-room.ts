import type { Command } from '../commands/command';
import type { IndexCommandName, IndexCommands } from '../commands/index-commands';
import type { RootCommandName, RootCommands } from '../commands/root-commands';

/**
 * The free space on the volume of a metadata node. `ample`: enough for everything. `short`: only a
 * reserve is left, which growing data may not use. `scarce`: less than half of the reserve is left.
 * `exhausted`: the node can only store votes. Nodes exchange the position in this list as a number
 * from 0, so keep the order.
 */
export const VOLUME_ROOMS = ['ample', 'short', 'scarce', 'exhausted'] as const;
export type VolumeRoom = (typeof VOLUME_ROOMS)[number];

/** What a metadata node reports about its volume. */
export interface VolumeStatus {
  readonly room: VolumeRoom;
  readonly capacityBytes: number;
  /** Including the reserve. */
  readonly freeBytes: number;
  /** With less free space, the volume is `short` of room. */
  readonly neededBytes: number;
}

type Commands = RootCommands & IndexCommands;
type LeastRoom<Args> = VolumeRoom | ((args: Args) => VolumeRoom);

/**
 * The least room with which each command is accepted.
 *
 * `ample`: the command adds data that is not removed automatically.
 * `short`: the command adds little data and is important: protection, access rights, completed
 * uploads.
 * `scarce`: the command frees space, or replaces a record by another of the same size.
 */
const LEAST_ROOMS: { readonly [Name in keyof Commands]: LeastRoom<Commands[Name]['args']> } = {
  InitializeCluster: 'scarce',
  CreateBucket: 'ample',
  // Closing a bucket to the public must not have to wait. The total size of configurations is
  // limited.
  SetBucketConfiguration: ({ document }) => (document === null ? 'scarce' : 'short'),
  // For the same reason: revoking a key must not have to wait.
  CommitIdentities: 'short',
  SetBucketVersioning: 'scarce',
  MarkBucketDeleting: 'scarce',
  RemoveBucket: 'scarce',
  UndeleteBucket: 'scarce',
  ForgetBucket: 'scarce',
  // A shorter window is a way to make room.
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
  // Lifecycle rules are a way to make room.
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
  // Without `versionId` the command may create a delete marker, which is one more record.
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
  // The new version takes over the space of its parts.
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

/**
 * True when a command is accepted with this much room. Its arguments must have been checked before.
 */
export function isTakenWith(room: VolumeRoom, { name, args }: Command): boolean {
  if (room === 'ample') return true;
  const least = LEAST_ROOMS[name as RootCommandName | IndexCommandName] as LeastRoom<unknown>;
  const leastRoom = typeof least === 'function' ? least(args) : least;
  return VOLUME_ROOMS.indexOf(room) <= VOLUME_ROOMS.indexOf(leastRoom);
}
