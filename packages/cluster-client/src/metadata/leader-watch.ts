import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import { CUT_OFF_AGE_MS } from '../view/cluster-view';
import { LeaderReachability } from './leader-reachability';
import type { LeaderContact } from './leader-reachability';
import type { LeadersListener, WatchingMetadataClient } from './session-metadata-client';

const POLL_INTERVAL_MS = 500;
const IDLE_POLL_INTERVAL_MS = 10_000;
/** Timeout for asking a node who the Raft leaders are. */
const RESPONSE_TIMEOUT_MS = 1_500;

export interface LeaderWatchOptions {
  readonly metadata: Pick<WatchingMetadataClient, 'queryLeaders'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Tells whether this process reaches the leaders of the metadata groups. */
export interface LeaderWatch {
  /** The longest time that any Raft leader has not answered us. About 0 to 500 ms when healthy. */
  unresponsiveMs(): number;
  /** Call this when an S3 request begins or ends, with the number of those in flight. */
  noteRequests(count: number): void;
  close(): void;
}

/**
 * Polls the metadata nodes for the Raft leaders until `close`: often while there are requests or a
 * leader is unresponsive, and rarely otherwise. Polls during requests also keep the nodes out of
 * their idle mode, in which they detect failures more slowly. See decision 33.
 */
export function watchLeaders({ metadata, clock, logger }: LeaderWatchOptions): LeaderWatch {
  const reachability = new LeaderReachability();
  let longest: LeaderContact | null = null;
  let [wasUnresponsive, isIdle, hadRequests, reportedBusy] = [false, false, false, false];
  let requests = 0;
  let cancelTimer: () => void = () => undefined;
  const unresponsiveMs = (): number =>
    longest === null || isIdle ? 0 : clock.monotonicMs() - longest.sinceMs;
  const evaluate = (): void => {
    longest = reachability.longest(clock.monotonicMs());
    const isUnresponsive = unresponsiveMs() > CUT_OFF_AGE_MS;
    if (isUnresponsive === wasUnresponsive) return;
    wasUnresponsive = isUnresponsive;
    const { group, leader } = longest ?? {};
    if (isUnresponsive)
      logger.warn({ group, leader }, 'cannot reach a Raft leader that others reach');
    else logger.info({}, 'reaching every Raft leader again');
  };
  const poll = (): void => {
    cancelTimer();
    // Forget how long each leader has been silent: while idle, we were not polling them.
    if (isIdle) reachability.keepOnly([]);
    isIdle = false;
    const queriedMs = clock.monotonicMs();
    const responders = new Set<string>();
    evaluate();
    // Do not wait for the previous round: one unresponsive node would delay the others.
    cancelTimer = clock.schedule(POLL_INTERVAL_MS, () => {
      isIdle = !hadRequests && queried.every((nodeId) => responders.has(nodeId));
      if (isIdle) cancelTimer = clock.schedule(untilBeatMs(clock, IDLE_POLL_INTERVAL_MS), poll);
      else poll();
    });
    const onResponse: LeadersListener = (nodeId, groups) => {
      responders.add(nodeId);
      reachability.record(nodeId, queriedMs, groups);
      evaluate();
    };
    const queried = metadata.queryLeaders(onResponse, {
      timeoutMs: RESPONSE_TIMEOUT_MS,
      isBusy: hadRequests,
    });
    reachability.keepOnly(queried);
    [reportedBusy, hadRequests] = [hadRequests, requests > 0];
  };
  poll();
  return {
    unresponsiveMs,
    noteRequests(count) {
      requests = count;
      hadRequests = true;
      if (isIdle || !reportedBusy) poll();
    },
    close() {
      // With these values, a late call of `noteRequests` does not restart the polling.
      [isIdle, reportedBusy] = [false, true];
      cancelTimer();
    },
  };
}
