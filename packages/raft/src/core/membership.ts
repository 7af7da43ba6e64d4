import { assert } from '@azimuth/common';

import type { NodeId } from './message';
import type { Configuration } from './quorum';
import { votersOf } from './quorum';

/** The voters and learners that a membership change should end with. */
export interface MembershipTarget {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** Builds a non-joint configuration. A node that has not joined yet has one without voters. */
export function staticConfiguration(
  voters: readonly NodeId[],
  learners: readonly NodeId[] = [],
): Configuration {
  assert(new Set([...voters, ...learners]).size === voters.length + learners.length);
  return { voters: new Set(voters), outgoing: null, learners: new Set(learners) };
}

/**
 * The joint phase of a change from `current` to `target`: decisions need both sets of voters
 * (thesis, 4.3). A voter cannot become a learner. It can only leave the group.
 */
export function enterJoint(current: Configuration, target: MembershipTarget): Configuration {
  assert(current.outgoing === null, 'one change of membership at a time');
  assert(target.voters.length > 0, 'a group needs a voter');
  assert(
    target.learners.every((id) => !current.voters.has(id)),
    'a voter does not become a learner',
  );
  return { ...staticConfiguration(target.voters, target.learners), outgoing: current.voters };
}

/** Ends the joint phase. From now on only the new set decides. */
export function leaveJoint(current: Configuration): Configuration {
  assert(current.outgoing !== null, 'not in a joint configuration');
  return { voters: current.voters, outgoing: null, learners: current.learners };
}

export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.has(id) || configuration.outgoing?.has(id) === true;
}

export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || configuration.learners.has(id);
}

/** All nodes that receive the log. */
export function membersOf(configuration: Configuration): ReadonlySet<NodeId> {
  return new Set([...votersOf(configuration), ...configuration.learners]);
}
