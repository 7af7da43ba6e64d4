import type { RaftMembership } from '../core/raft-node';

import type { RaftGroupStatus } from './state-machine';

export const IDLE_STATUS: RaftGroupStatus = {
  role: 'follower',
  term: 0,
  leader: null,
  commitIndex: 0,
  lastApplied: 0,
  isTermApplied: false,
  isDamaged: false,
};

export const IDLE_MEMBERSHIP: RaftMembership = {
  configuration: { voters: [], outgoing: null, learners: [] },
  configurationIndex: 0,
  isSettled: false,
  members: [],
};
