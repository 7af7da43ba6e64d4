export { encodeConfiguration, isConfigurationEntry } from './core/configuration-entry';
export { staticConfiguration } from './core/membership';
export type { LogIndex, LogPosition, Message, NodeId } from './core/message';
export { RaftNode } from './core/raft-node';
export type { RaftMembership } from './core/raft-node';
export { INITIAL_HARD_STATE } from './core/ready';
export type { SnapshotMark } from './core/ready';
export { ABSTAIN, higherOf, isAtLeast, NO_FLOOR } from './core/vote-floor';
export { openFileVolume } from './disk/file-volume';
export { LogDisk, LogFile } from './disk/log-disk';
export { VolumeReserve } from './disk/volume-reserve';
export { ApplyError } from './driver/apply-error';
export {
  COMPACTION_BYTES_MIN,
  KEPT_LOG_BYTES,
  MetadataDriver,
  SILENCE_MS,
} from './driver/metadata-driver';
export { groupsToRebuild, removeRebuildMark } from './driver/rebuild-marks';
export { decodeSkip } from './driver/skipped-entries';
export type {
  ChildGroup,
  CommittedEntry,
  Finding,
  RaftGroup,
  ResultListener,
  SnapshotPin,
  StateMachine,
} from './driver/state-machine';
export { QUIESCE_AFTER_MS } from './driver/ticker';
export type { GroupLog, GroupWrite } from './log/log-storage';
export { MemoryGroupLog } from './log/memory-log';
export { STATE_FILE_NAME } from './log/state-storage';
export { Wal } from './log/wal';
export { SnapshotStore } from './snapshot/snapshot-store';
export type { KeptFile, StateFile } from './snapshot/state-files';
export { addressOfPeer, createRpcTransport } from './transport/rpc-transport';
export type { PeerGate, RaftPeer, RaftRpcTransport } from './transport/rpc-transport';
