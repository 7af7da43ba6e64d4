export { BucketSchedule, untilViewChanges } from './bucket-schedule';
export type { Job, Partition } from './job';
export { createJobMetrics } from './job-metrics';
export { JobRunner } from './job-runner';
export type { JobHost } from './job-runner';
export { Lease, RENEW_INTERVAL_MS } from './lease';
export { PAUSABLE_JOBS, pausedJobs } from './paused-jobs';
export { WorkerGroup } from './worker-group';
