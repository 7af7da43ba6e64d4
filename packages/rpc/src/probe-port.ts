import type { HostPort, NetworkContext } from '@azimuth/common';

/**
 * The result of a TCP probe. `refuses`: nothing listens, which proves that the process has exited;
 * a slow, frozen or partitioned one never causes this. `silent`: the process did not respond in
 * time, or its machine is unreachable.
 */
export type PortState = 'responds' | 'refuses' | 'silent';

/** The timeout is split into this many timers, so a pause of our own process expires only one. */
const WAIT_STEPS = 5;

/**
 * Opens a connection, ends it, and waits until the peer ends it too. The kernel accepts connections
 * for a frozen process, but only the process can end them. Never rejects.
 */
export function probePort(
  address: HostPort,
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
      else finish(code === 'ECONNRESET' ? 'responds' : 'silent');
    });
    socket.once('end', () => finish('responds'));
    socket.end().resume();
  });
}
