import { ZONE_LOSS } from './scenario';
import type { Scenario } from './scenario';

const STEP_MS = 30 * 86_400_000;
/** Clock step for gateways. At 15 minutes they would reject client signatures, as S3 does. */
const GATEWAY_STEP_MS = 10 * 60_000;

function clockStep(direction: 'forward' | 'back', scope: 'minority' | 'all'): Scenario {
  const sign = direction === 'forward' ? 1 : -1;
  const where = scope === 'all' ? 'all zones' : 'the zone of the root leader';
  return {
    name: `clock-${direction}-${scope}`,
    story: `The clocks of ${where} step ${direction} by 30 days, those of gateways by 10 minutes. Then they are corrected.`,
    needs: ['faults'],
    outageMsMax: ZONE_LOSS,
    async inject(cluster) {
      const zones = scope === 'all' ? cluster.zones() : [await cluster.leadingZone()];
      const nodes = cluster.nodesIn(zones);
      const gateways = cluster.nodes('gateway').filter((node) => nodes.includes(node));
      const others = nodes.filter((node) => !gateways.includes(node));
      await cluster.faults({ wallOffsetMs: sign * STEP_MS }, ...others);
      await cluster.faults({ wallOffsetMs: sign * GATEWAY_STEP_MS }, ...gateways);
      await cluster.waitForStatus('the wrong clocks', ({ clock }) =>
        scope === 'all' ? clock.jump !== null : clock.jump === null && clock.skewed.length > 0,
      );
    },
    async heal(cluster) {
      await cluster.healFaults();
      await cluster.waitForStatus(
        'the corrected clocks',
        ({ clock }) => clock.jump === null && clock.skewed.length === 0,
      );
    },
  };
}

/** Scenarios that step the wall clock and correct it. `azimuth status` must report the skew. */
export const CLOCK_SCENARIOS: readonly Scenario[] = [
  clockStep('forward', 'minority'),
  clockStep('back', 'minority'),
  clockStep('forward', 'all'),
  clockStep('back', 'all'),
];
