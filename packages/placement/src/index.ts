export {
  awaitsZones,
  currentHostOf,
  intentKey,
  intentsOf,
  isDiskReadable,
  isDiskWritable,
  isGroupWritable,
  isSameProfile,
  leavingIntent,
  regionStateOf,
  shardCount,
  SHARDS_PER_BLOB_MAX,
  zonesInService,
} from './cluster-map';
export type {
  BlobId,
  ClassSettings,
  ClusterMap,
  ClusterSettings,
  DiskEntry,
  DiskId,
  DiskState,
  GroupState,
  Intent,
  IntentKind,
  IntentScope,
  NodeState,
  PlacementGroup,
  Profile,
  RegionState,
  StorageNodeEntry,
  Usage,
  ZoneId,
} from './cluster-map';
export { stripeLayout } from './stripe-layout';
export type { StripeLayout } from './stripe-layout';
export { chooseReaders } from './choose-readers';
export type { ShardReader } from './choose-readers';
export {
  chooseWriteGroup,
  hasWritableGroup,
  isZoneSafe,
  isReducedIn,
  kindOfProfile,
} from './choose-write-group';
export type { GroupKind, OutagePolicy, Spread, WriteGroupChoice } from './choose-write-group';
export { forecastTopology, zoneIntentProblem } from './forecast-topology';
export type { ForecastMove, TopologyChange, TopologyForecast } from './forecast-topology';
export { describeReason, groupDurability, isDiskAtRisk, survivalClasses } from './durability';
export type { RiskReason } from './durability';
export {
  forecastInOneZone,
  forecastLayout,
  layoutProblem,
  profileInOneZone,
} from './loss/forecast-layout';
export type {
  Hardware,
  LayoutForecast,
  LayoutProblem,
  OperatingConditions,
} from './loss/forecast-layout';
export { forecastLoss } from './loss/loss-model';
export type { LossCause, LossRates, ObjectLayout } from './loss/loss-model';
export { describeLosses, describeSurvival, survivedLosses, weakestLosses } from './survived-losses';
export type { PlacedReplica, SurvivedLosses } from './survived-losses';
export { DEFAULT_GROUP_PLAN_OPTIONS } from './group-plan';
export type { GroupPlan, GroupPlanOptions, NewGroup } from './group-plan';
export {
  applyPlan,
  finishBackfills,
  isEmptyPlan,
  isRemovable,
  planGroups,
  stateAfterBackfill,
} from './plan-groups';
export { isBeyondParity, isDiskGone, isLossAccepted, isVacant } from './accepted-loss';
export { isGivenUp, isLostInZone, isToBeEmptied } from './plan-one-zone';
export {
  canMove,
  hasSources,
  graceLeftMs,
  isUnfitTarget,
  pastGrace,
  reasonToLeave,
} from './plan-moves';
export type { SlotMove } from './move-draft';
export {
  conversionObstacle,
  forecastProfile,
  isSuperseded,
  isTooFullToConvert,
  profileChangeProblem,
  unconvertedGroups,
} from './former-profile';
export { isSameHardware, isSameTopology, TopologyCache } from './topology-cache';
export {
  nodesBesideDomain,
  profileProblem,
  promisedNodes,
  zoneConditionProblem,
} from './zone-condition';
export type { ZoneConditionProblem } from './zone-condition';
export { classProblem, groupClassOf, mapOfClass } from './class-map';
export {
  groupsOfSplit,
  INDEX_GROUPS_MAX,
  INDEX_SLOT_COUNT,
  indexGroupNames,
  indexGroupOfSlot,
  splitsBetween,
} from './index-groups';
