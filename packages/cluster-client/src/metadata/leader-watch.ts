import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import { CUT_OFF_AGE_MS } from '../view/cluster-view';
import { LeaderSilence } from './leader-silence';
import type { SilentLeader } from './leader-silence';
import type { LeadersListener, WatchingMetadataClient } from './session-metadata-client';

const ASK_INTERVAL_MS = 500;
const REST_MS = 10_000;
/** With this time-out, at most three questions to a silent node are in flight. */
const ANSWER_TIMEOUT_MS = 1_500;

export interface LeaderWatchOptions {
  readonly metadata: Pick<WatchingMetadataClient, 'askLeaders'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Tells whether this process reaches the leaders of the metadata groups. */
export interface LeaderWatch {
  /**
   * Milliseconds since the leader of a group last answered; the longest over all groups. The
   * leaders are those that the reachable nodes name. About 0 to 500 while all leaders answer.
   */
  silentMs(): number;
  /** Call this when an S3 request begins or ends, with the number of those in flight. */
  noteRequests(count: number): void;
  close(): void;
}

/**
 * Asks the metadata nodes who leads, from now until `close`: often while there are requests or a
 * leader is silent, and else now and then. The questions also tell the metadata nodes that there
 * are requests, so that they notice a failure soon. See decision 33.
 */
export function watchLeaders({ metadata, clock, logger }: LeaderWatchOptions): LeaderWatch {
  const silence = new LeaderSilence();
  let longest: SilentLeader | null = null;
  let [wasSilent, isResting, hadRequests, saidBusy] = [false, false, false, false];
  let requests = 0;
  let cancelTimer: () => void = () => undefined;
  const silentMs = (): number =>
    longest === null || isResting ? 0 : clock.monotonicMs() - longest.sinceMs;
  const judge = (): void => {
    longest = silence.longest(clock.monotonicMs());
    const isSilent = silentMs() > CUT_OFF_AGE_MS;
    if (isSilent === wasSilent) return;
    wasSilent = isSilent;
    const { group, leader } = longest ?? {};
    if (isSilent) logger.warn({ group, leader }, 'cannot reach a Raft leader that others reach');
    else logger.info({}, 'reaching every Raft leader again');
  };
  const ask = (): void => {
    cancelTimer();
    // Nobody was asked during the rest, so nobody was silent.
    if (isResting) silence.keepOnly([]);
    isResting = false;
    const askedMs = clock.monotonicMs();
    const answered = new Set<string>();
    judge();
    // Do not wait for the previous round: one silent node would delay the answers of the others.
    cancelTimer = clock.schedule(ASK_INTERVAL_MS, () => {
      isResting = !hadRequests && asked.every((nodeId) => answered.has(nodeId));
      if (isResting) cancelTimer = clock.schedule(untilBeatMs(clock, REST_MS), ask);
      else ask();
    });
    const hear: LeadersListener = (nodeId, groups) => {
      answered.add(nodeId);
      silence.hear(nodeId, askedMs, groups);
      judge();
    };
    const asked = metadata.askLeaders(hear, { timeoutMs: ANSWER_TIMEOUT_MS, isBusy: hadRequests });
    silence.keepOnly(asked);
    [saidBusy, hadRequests] = [hadRequests, requests > 0];
  };
  ask();
  return {
    silentMs,
    noteRequests(count) {
      requests = count;
      hadRequests = true;
      if (isResting || !saidBusy) ask();
    },
    close() {
      // A request that ends after this must not start the questions again.
      [isResting, saidBusy] = [false, true];
      cancelTimer();
    },
  };
}
