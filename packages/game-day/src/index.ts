export { runGameDay } from './game-day';
export type {
  ClusterInspector,
  GameDayContext,
  GameDayPlan,
  RegionSwitch,
} from './game-day-context';
export { scenarioNames } from './scenario-choice';
export { runDeployedGameDay } from './deployed-cluster';
export type { DeployedCluster } from './deployed-cluster';
export { checkLinearizability } from './checkers/linearizability';
export type { LinearizabilityVerdict, SequentialModel } from './checkers/linearizability';
