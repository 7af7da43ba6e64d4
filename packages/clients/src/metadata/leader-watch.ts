import type { Clock, Logger } from '@azimuth/common';

import { CUT_OFF_AGE_MS } from '../view/cluster-view';
import { LeaderSilence } from './leader-silence';
import type { SilentLeader } from './leader-silence';
import type { LeadersListener, WatchingMetadataClient } from './session-metadata-client';

const ASK_INTERVAL_MS = 1_000;
/** With this time-out, at most two questions to a silent node are in flight. */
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
   * leaders are those that the reachable nodes name. About 0 to 1,000 while all leaders answer.
   */
  silentMs(): number;
  close(): void;
}

/**
 * Asks every metadata node each second who leads, from now until `close`. It asks also when there
 * are no requests, so that an idle process notices when its leaders are reachable again.
 */
export function watchLeaders({ metadata, clock, logger }: LeaderWatchOptions): LeaderWatch {
  const silence = new LeaderSilence();
  let longest: SilentLeader | null = null;
  let wasSilent = false;
  let cancelTimer: () => void;
  const silentMs = (): number => (longest === null ? 0 : clock.monotonicMs() - longest.sinceMs);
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
    const askedMs = clock.monotonicMs();
    judge();
    // Do not wait for the previous round: one silent node would delay the answers of the others.
    cancelTimer = clock.schedule(ASK_INTERVAL_MS, ask);
    const hear: LeadersListener = (nodeId, groups) => {
      silence.hear(nodeId, askedMs, groups);
      judge();
    };
    silence.keepOnly(metadata.askLeaders(hear, { timeoutMs: ANSWER_TIMEOUT_MS }));
  };
  ask();
  return { silentMs, close: () => cancelTimer() };
}
