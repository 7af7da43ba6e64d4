/** Entry point of the thread in which `Planner` plans placement groups. */
import { parentPort } from 'node:worker_threads';

import { createPlanHandler } from '../control/planner';
import type { PlanRequest } from '../control/planner-protocol';

const handle = createPlanHandler();
parentPort?.on('message', (request: PlanRequest) => parentPort?.postMessage(handle(request)));
