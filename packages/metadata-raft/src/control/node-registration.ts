import type { MetadataAdministration } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { RootCommands } from '@azimuth/records';

const RETRY_MS = 1_000;
/** Failed registrations before a hint is logged. A few are normal while a cluster bootstraps. */
const REFUSALS_BEFORE_HINT = 5;

export interface NodeRegistrationOptions {
  readonly client: MetadataAdministration;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called if the cluster has another Raft log id on record for this node, which must stop. */
  readonly onRefused: (error: unknown) => void;
}

/**
 * Records this node's address and the id of its Raft log in the root group. Retries until that
 * succeeds or `signal` aborts. Never rejects.
 */
export async function registerNode(
  identity: RootCommands['RegisterMetadataNode']['args'],
  { client, clock, logger, onRefused }: NodeRegistrationOptions,
  signal: AbortSignal,
): Promise<void> {
  const isStopped = (): boolean => signal.aborted;
  for (let refusals = 0; !isStopped();) {
    try {
      await client.root('RegisterMetadataNode', identity);
      return;
    } catch (error) {
      if (isStopped()) return;
      if (hasCode(error, 'ALREADY_EXISTS')) {
        const hint = `azimuth metadata replace ${identity.nodeId} --with NAME …`;
        logger.error(
          { error, hint },
          'this node has another Raft log than the cluster knows; replace it',
        );
        onRefused(error);
        return;
      }
      if (hasCode(error, 'NOT_FOUND') && ++refusals === REFUSALS_BEFORE_HINT) {
        logger.info({ nodeId: identity.nodeId }, 'waiting for `azimuth metadata add` or `replace`');
      }
    }
    await clock.sleep(RETRY_MS, signal).catch(() => undefined);
  }
}
