import type { NetworkContext } from '@azimuth/common';

import type { Address } from './address-map';

/**
 * - `refuses`: nothing listens on the port. A process that is slow, frozen or cut off never causes
 *   this answer, so it proves that the process has ended.
 * - `silent`: the process did not react in time, or its machine cannot be reached.
 */
export type PortState = 'answers' | 'refuses' | 'silent';

/** The wait has several steps, so that a stall of this process uses up only one of them. */
const WAIT_STEPS = 5;

/**
 * Opens a connection, ends it, and waits until the peer ends it too. The kernel accepts connections
 * for a frozen process, but only the process can end them. Never rejects.
 */
export function probePort(
  address: Address,
  timeoutMs: number,
  { network, clock }: NetworkContext,
): Promise<PortState> {
  return new Promise((resolve) => {
    const socket = network.connect(address).unref();
    let cancelWait: () => void;
    const finish = (state: PortState): void => {
      cancelWait();
      socket.destroy();
      resolve(state);
    };
    const wait = (steps: number): void => {
      if (steps === 0) finish('silent');
      else cancelWait = clock.schedule(timeoutMs / WAIT_STEPS, () => wait(steps - 1));
    };
    wait(WAIT_STEPS);
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') finish('refuses');
      else finish(code === 'ECONNRESET' ? 'answers' : 'silent');
    });
    socket.once('end', () => finish('answers'));
    socket.end().resume();
  });
}
