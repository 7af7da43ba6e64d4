/** The program of the thread that `Planner` starts. */
import { parentPort } from 'node:worker_threads';

import { answerPlanRequests } from './planner';
import type { PlanRequest } from './planner';

const answer = answerPlanRequests();
parentPort?.on('message', (request: PlanRequest) => parentPort?.postMessage(answer(request)));
