import type { StorageSighting } from '@azimuth/records';

import { holdDownLeftMs } from './control-plan';
import type { ControlInput } from './control-plan';

/** Reports each storage node's last heartbeat, and any wait before it is marked up again. */
export function storageSightings({
  map,
  sightings,
  nowMs,
  heartbeatTimeoutMs,
  steadyMs,
}: Omit<ControlInput, 'listeningSinceMs'>): StorageSighting[] {
  return [...sightings.values()].map((sighting) => {
    const { heartbeat, lastSeenMs, downs } = sighting;
    const node = map.nodes.get(heartbeat.nodeId);
    const ageMs = Math.round(nowMs - lastSeenMs);
    const isResponsive = ageMs <= heartbeatTimeoutMs && node?.incarnation === heartbeat.incarnation;
    if (!isResponsive || node.state !== 'down') return { ...heartbeat, ageMs };
    const leftMs = Math.round(holdDownLeftMs(sighting, steadyMs));
    return { ...heartbeat, ageMs, holdDown: { leftMs, downs } };
  });
}
