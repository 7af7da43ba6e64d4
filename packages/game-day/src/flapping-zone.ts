import { required } from '@azimuth/common';

import { ZONE_LOSS } from './scenario';
import type { Scenario } from './scenario';

/** A stall longer than the heartbeat timeout, so that the zone is marked down. */
const STALL_MS = 4_000;
/** A stall that delays heartbeats, but stays within the heartbeat timeout. */
const SHORT_STALL_MS = 1_600;
/**
 * How long the cluster keeps a flapping zone out of service after each of its first four stalls.
 */
const HOLD_DOWNS_MS = [1_000, 2_000, 4_000, 8_000];
/** Time for a zone's nodes to reconnect after an injected stall ends. */
const RECONNECT_MS = 2_500;

/** Checks that a flapping zone is not kept out of service while another zone is dead. */
export const FLAPPING_ZONE: Scenario = {
  name: 'zone-flap',
  story:
    'A zone stalls five times. During its hold-down another zone is killed, and then it stalls again.',
  needs: [],
  outageMsMax: ZONE_LOSS,
  async inject(cluster) {
    // Spare the root Raft leader's zone: a new leader would forget how often a zone has flapped.
    const follower = async (except?: string): Promise<string> => {
      const leading = await cluster.leadingZone();
      const zone = cluster.zones().find((each) => each !== leading && each !== except);
      return required(zone, 'a zone that does not lead');
    };
    const flapping = await follower();
    for (const holdDownMs of [...HOLD_DOWNS_MS, 0])
      await cluster.stall(flapping, STALL_MS, RECONNECT_MS + holdDownMs);
    await cluster.zone('kill', await follower(flapping));
    await cluster.pause(ZONE_LOSS.write);
    await cluster.stall(flapping, SHORT_STALL_MS, ZONE_LOSS.write);
  },
  async heal(cluster) {
    await cluster.thawFrozen();
    await cluster.startStopped();
  },
};
