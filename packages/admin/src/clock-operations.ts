/** The clock of the cluster. See docs/operations/clocks.md. */
import { flag, writes } from './operation';

export const CLOCK_OPERATIONS = {
  /** Declares the present wall time correct, so that expiry follows it at once. Needs `yes`. */
  AcceptClock: writes({ yes: flag }, async ({ clock, metadata }, { yes }) => {
    const wallMs = Math.floor(clock.wallMs());
    if (yes) await metadata.root('AcceptClock', { wallMs });
    return { wallMs, isAccepted: yes };
  }),
};
