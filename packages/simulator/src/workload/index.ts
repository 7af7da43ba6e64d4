import type { Participant } from '../action';
import { Gateways } from './gateways';
import { SESSION_ACTIONS } from './sessions';
import { setUp } from './setup';
import { verify } from './verification';

export { emptyBucket } from './cleanup';
export { checkAvailability, checkRecoveryPoint, probe } from './verification';

export const workload: Participant = {
  actions: SESSION_ACTIONS,
  meanGapMs: 3_000,
  setUp,
  verify: (run) => verify(run).finally(() => run.shared(Gateways).close()),
};
