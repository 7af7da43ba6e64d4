export { checkLinearizability } from './checkers/linearizability';
export type { LinearizabilityVerdict, SequentialModel } from './checkers/linearizability';
export { runDeployedGameDay } from './deployed-cluster';
export type { DeployedCluster } from './deployed-cluster';
export {
  clusterDocumentPath,
  liveNodes,
  readClusterDocument,
} from './dev-cluster/cluster-document';
export type { ProcessDocument, RegionDocument } from './dev-cluster/cluster-document';
export { CONTROL_ACTIONS, sendControl } from './dev-cluster/control-socket';
export type { ControlAction } from './dev-cluster/control-socket';
export { DevCluster } from './dev-cluster/dev-cluster';
export type { DevClusterOptions } from './dev-cluster/dev-cluster';
export {
  ADDABLE_ROLES,
  REGION_PORT_STEP,
  STORAGE_PER_ZONE_MAX,
  ZONES_MAX,
} from './dev-cluster/dev-layout';
export type { AddableRole, DevGatewaySettings, DevRole, DevShape } from './dev-cluster/dev-layout';
export { serverSourcesOf } from './dev-cluster/dev-state';
export { HEALTHY_LINK } from './dev-cluster/links/link-rule';
export { LINK_KINDS } from './dev-cluster/links/open-links';
export { runTool } from './dev-cluster/system-tool';
export { runGameDay } from './game-day';
export type {
  ClusterInspector,
  GameDayContext,
  GameDayPlan,
  RegionSwitch,
} from './game-day-context';
export { scenarioNames } from './scenario-choice';
