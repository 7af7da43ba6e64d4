/** The clock of the cluster. See docs/operations/clocks.md. */
import { writes } from './operation';

export const CLOCK_OPERATIONS = {
  /** Declares the present wall time correct, so that expiry follows it at once. */
  AcceptClock: writes({}, async ({ clock, metadata }) => {
    const wallMs = Math.floor(clock.wallMs());
    await metadata.root('AcceptClock', { wallMs });
    return { wallMs };
  }),
};
