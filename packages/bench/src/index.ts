export { runBench, WORKLOADS } from './run-bench';
export type { BenchOptions, WorkloadResult } from './run-bench';
