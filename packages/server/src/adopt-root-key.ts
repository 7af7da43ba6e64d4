import { encryptStoredSecret } from './cluster-secret';
import type { ServerContext } from './server-context';
import { hashOfRootKey } from './server-state';

const POLL_MS = 50;

/**
 * Records the root key's hash, and encrypts the stored cluster secret with that key. Waits until
 * the server is ready first, so that a failed startup with a wrong key overwrites neither.
 */
export async function adoptRootKey(context: ServerContext, signal: AbortSignal): Promise<void> {
  const { config, keys, state, nodes, clock, logger } = context;
  while (nodes.whyNotReady() !== null) {
    // Abort only while waiting: a server that became ready must always record its root key.
    if (signal.aborted) return;
    await clock.sleep(POLL_MS, signal).catch(() => undefined);
  }
  try {
    state.change({ rootKeyHash: hashOfRootKey(keys.rootKey) });
    if (encryptStoredSecret(context.files, config)) return;
    logger.warn(
      { hint: 'see "Keep the secret off the disk" in docs/operations/server.md' },
      'the cluster secret is in the data directory, so a copy of it controls the cluster',
    );
  } catch (error) {
    logger.warn({ error }, 'cannot record the root key in the data directory');
  }
}
