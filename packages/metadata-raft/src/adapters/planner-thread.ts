/** The program of the thread that `Planner` starts. */
import { parentPort } from 'node:worker_threads';

import { answerPlanRequests } from '../control/planner';
import type { PlanRequest } from '../control/planner-protocol';

const answer = answerPlanRequests();
parentPort?.on('message', (request: PlanRequest) => parentPort?.postMessage(answer(request)));
