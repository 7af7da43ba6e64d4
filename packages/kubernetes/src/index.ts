export { startCosiDriver } from './cosi-driver';
export { podApi } from './kubernetes-api';
export { PodFaults } from './pod-faults';
export { planRelease, runController } from './rollout-controller';
export type { StoreControl } from './rollout-controller';
