import { encryptStoredSecret } from './cluster-secret';
import type { ServerContext } from './server-context';
import { hashOfRootKey } from './server-state';

const POLL_MS = 50;

/**
 * Stores the root key's hash in the data directory, and encrypts the cluster secret there with that
 * key. Waits until the server is ready, so a wrong key never replaces the right one.
 */
export async function adoptRootKey(context: ServerContext, signal: AbortSignal): Promise<void> {
  const { config, keys, state, nodes, clock, logger } = context;
  while (nodes.whyNotReady() !== null) {
    // Check `signal` only in this loop: once the server is ready, the key's hash must be saved.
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
