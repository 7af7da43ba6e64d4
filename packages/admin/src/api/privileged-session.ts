import { StoreError, withTimeout } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { TRAIL_NAME, trailDocuments } from '@azimuth/jobs';
import type { PrivilegedCall } from '@azimuth/jobs';

import { RESPONSE_TIMEOUT_MS } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { callOperation, OPERATIONS } from '../operations';
import type { CallOptions, InputOf, OperationName, ResultOf, StepOf } from '../operations';
import type { AdminCaller } from './admin-caller';
import { trailParameters } from './trail-parameters';

interface SessionOptions {
  /** The caller's IP address. Absent for in-process calls. */
  readonly sourceIp?: string | undefined;
  readonly logger: Logger;
}

/**
 * Runs and audits the admin calls of a client that knows the cluster secret. Authorizing them needs
 * no IAM, and so no gateway or Raft quorum. Closing the session also closes its `ClusterAccess`.
 */
export class PrivilegedSession implements AdminCaller {
  readonly #cluster: ClusterAccess;
  readonly #options: SessionOptions;
  readonly #closed = new AbortController();
  readonly #running = new Set<Promise<unknown>>();

  constructor(cluster: ClusterAccess, options: SessionOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    options: CallOptions<StepOf<Name>> = {},
  ): Promise<ResultOf<Name>> {
    const { signal } = this.#closed;
    const run = () => callOperation(this.#cluster, name, input, { ...options, signal });
    // Skip reads: the trail omits successful admin reads, and this session is never denied.
    if (OPERATIONS.get(name)?.isReadOnly !== false) return run();
    const call = this.#audited(name, input, run);
    this.#running.add(call);
    return call.finally(() => this.#running.delete(call));
  }

  async close(): Promise<void> {
    this.#closed.abort(new StoreError('CANCELLED'));
    // Wait for the cancelled calls before disconnecting, so they can record their audit events.
    const ended = Promise.allSettled(this.#running);
    await withTimeout(ended, RESPONSE_TIMEOUT_MS, this.#cluster.clock).catch(() => null);
    await this.#cluster.close();
  }

  async #audited<Result>(operation: string, input: unknown, run: () => Promise<Result>) {
    const { sourceIp, logger } = this.#options;
    const call = { operation, parameters: trailParameters(input), sourceIp };
    // Log the call too, because the audit trail cannot be written without a Raft quorum.
    logger.info(call, 'admin call with the cluster secret');
    let errorCode: string | undefined;
    let endsTrail = false;
    try {
      if (operation === 'RemoveAuditTrail') endsTrail = await this.#isTrailOn();
      return await run();
    } catch (error) {
      errorCode = error instanceof StoreError ? error.code : 'INTERNAL';
      throw error;
    } finally {
      const recorded = this.#record({ ...call, errorCode }, endsTrail);
      await withTimeout(recorded, RESPONSE_TIMEOUT_MS, this.#cluster.clock).catch(
        (error: unknown) =>
          logger.warn({ operation, error }, 'cannot record an admin call in the audit trail'),
      );
    }
  }

  async #record(call: PrivilegedCall, endsTrail: boolean): Promise<void> {
    const { clock } = this.#cluster;
    if (endsTrail || (await this.#isTrailOn()))
      await trailDocuments(this.#cluster).outbox.add(call, clock.wallMs());
  }

  /** True if the audit trail is on. Asks the leader, as this call may have just switched it. */
  async #isTrailOn(): Promise<boolean> {
    return (await trailDocuments(this.#cluster).settings.read(TRAIL_NAME)) !== null;
  }
}
