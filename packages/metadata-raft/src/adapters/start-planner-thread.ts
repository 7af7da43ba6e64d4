import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import type { PlannedCommand } from '../control/control-plan';
import type { PlannerThread } from '../control/planner-protocol';

/** Returns the thread's bundle path, whether we run from `packages/NAME/src` or from `dist`. */
function threadPath(): string {
  const packages = __dirname.replace(/[\\/][^\\/]+[\\/](src|dist)([\\/]adapters)?$/, '');
  return join(packages, 'metadata-raft', 'dist', 'planner-thread.bundle.js');
}

/** Starts the placement planner's thread. Only large clusters need it, so no simulation does. */
export function startPlannerThread(): PlannerThread {
  // Do not inherit Node's flags, which under a test runner could preload unwanted modules.
  const worker = new Worker(threadPath(), { execArgv: [] });
  let waiting: { resolve(plan: PlannedCommand[]): void; reject(error: Error): void } | undefined;
  let failure: Error | undefined;
  const fail = (error: Error): void => {
    failure ??= error;
    waiting?.reject(failure);
  };
  worker.on('message', (plan: PlannedCommand[]) => waiting?.resolve(plan));
  worker.on('error', fail);
  worker.on('exit', (code) => fail(new Error(`the thread exited with code ${code}`)));
  return {
    plan: (request) =>
      new Promise((resolve, reject) => {
        waiting = { resolve, reject };
        if (failure === undefined) worker.postMessage(request);
        else reject(failure);
      }),
    close: () => void worker.terminate(),
  };
}
