export { runGameDay } from './game-day';
export type { GameDayContext, GameDayPlan } from './game-day';
export type { ClusterInspector } from './cluster-inspector';
export type { RegionSwitch } from './region-switch';
export { scenarioNames } from './scenario-choice';
export { runDeployedGameDay } from './deployed-cluster';
export type { DeployedCluster } from './deployed-cluster';
