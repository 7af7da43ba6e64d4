/** The program of the thread that `Planner` starts. */
import { parentPort } from 'node:worker_threads';

import { answerPlanRequests } from '../server/control/planner';
import type { PlanRequest } from '../server/control/planner-protocol';

const answer = answerPlanRequests();
parentPort?.on('message', (request: PlanRequest) => parentPort?.postMessage(answer(request)));
