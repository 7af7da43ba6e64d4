/** Background jobs. See docs/operations/jobs.md. */
import { isDeletionHeld, PAUSABLE_JOBS, pausedJobs } from '@azimuth/runtime';
import * as z from 'zod';

import { reads, writes } from './operation';
import type { Call } from './operation';

const PAUSE_MINUTES_MAX = 7 * 24 * 60;
const SCANS_OF_ACCOUNT_MAX = 100;

const name = z.enum(Object.keys(PAUSABLE_JOBS));

export const JOB_OPERATIONS = {
  /** The jobs that can be paused, and how far each running scan of a bucket is. */
  ListJobs: reads({}, async (call) => {
    const query = { limit: SCANS_OF_ACCOUNT_MAX };
    const scans = await call.metadata.queryRoot('ListBucketScans', query);
    return { jobs: jobsOf(call), scans, isDeletionHeld: isDeletionHeld(call.view) };
  }),
  PauseJob: writes(
    { name, minutes: z.int().positive().max(PAUSE_MINUTES_MAX).default(60) },
    async (call, input) => {
      const untilMs = call.clock.wallMs() + input.minutes * 60_000;
      return { untilMs: await pausedJobs(call).update(input.name, () => untilMs) };
    },
  ),
  ResumeJob: writes({ name }, (call, input) => pausedJobs(call).update(input.name, () => null)),
};

export function jobsOf(call: Call) {
  const pauses = pausedJobs(call).all();
  return Object.entries(PAUSABLE_JOBS).map(([job, purpose]) => {
    const untilMs = pauses.get(job) ?? 0;
    return { name: job, purpose, pausedUntilMs: untilMs > call.clock.wallMs() ? untilMs : null };
  });
}
