import { invalidArgument, StoreError, withTimeout } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { AdminCaller } from '../api/admin-caller';
import { RESPONSE_TIMEOUT_MS, VIEW_POLL_MS } from '../cluster-access';
import type { RegionAccess } from './region-switch';

/** Timeout for contacting a region. Long enough for the region to report that it has no quorum. */
const CONTACT_TIMEOUT_MS = 3 * RESPONSE_TIMEOUT_MS;
const RETRY_MS_MAX = 2 * RESPONSE_TIMEOUT_MS;

/** The admin API of a region whose name is not known yet. */
export interface RegionEndpoint extends Pick<AdminCaller, 'call'> {
  /** The endpoint as the operator gave it: a URL, a profile or a path. */
  readonly label: string;
}

/**
 * Asks each endpoint for its region. The returned `notes` say why regions count as unreachable. If
 * only one endpoint is given, the regions that it replicates with are added as unreachable, so that
 * a failover cannot look complete while one of them still takes writes.
 *
 * @throws StoreError when an endpoint refuses the credentials, or two lead to the same region
 */
export async function connectRegions(endpoints: readonly RegionEndpoint[], clock: Clock) {
  const contacts = await Promise.all(endpoints.map((endpoint) => contact(endpoint, clock)));
  const names = contacts.flatMap(({ found }) => found?.name ?? []);
  const repeated = names.find((name, at) => names.indexOf(name) !== at);
  if (repeated !== undefined) throw invalidArgument(`the region ${repeated} is named twice`);
  const peers = new Set(contacts.flatMap(({ found }) => found?.peers ?? []));
  const missing = [...peers].filter((name) => !names.includes(name));
  // Infer an unreachable region's name by elimination: its recovery points are stored by name.
  const isUnambiguous = missing.length === 1 && names.length === endpoints.length - 1;
  const [inferred] = isUnambiguous ? missing : [];
  const omitted = endpoints.length === 1 ? missing : [];
  const regions = contacts.map(({ endpoint, found }): RegionAccess => {
    if (found === null) return unreachable(inferred ?? endpoint.label);
    return {
      name: found.name,
      // Not refreshed after `setMode`, because a failover reads the state only before calling that.
      state: () => Promise.resolve(found.state),
      async setMode(mode) {
        await retrying(() => endpoint.call('SetRegionMode', { mode }), clock);
      },
      backlog: (to) => retrying(() => endpoint.call('GetRegionBacklog', { to }), clock),
      recoveryPoints: (from) =>
        retrying(() => endpoint.call('ListRecoveryPoints', { from }), clock),
    };
  });
  return {
    regions: [...regions, ...omitted.map(unreachable)],
    notes: [
      ...contacts.flatMap(({ note }) => note ?? []),
      ...omitted.map(
        (name) => `${name} was not contacted: add its --endpoint, --profile or --data`,
      ),
    ],
  };
}

async function contact(endpoint: RegionEndpoint, clock: Clock) {
  try {
    // Retry on overload: a busy region still takes writes, so a failover must not skip it.
    const isBusy = (error: StoreError): boolean => error.code === 'OVERLOADED';
    const asked = retrying(() => endpoint.call('GetRegion', {}), clock, isBusy);
    return { endpoint, found: await withTimeout(asked, CONTACT_TIMEOUT_MS, clock), note: null };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    if (!error.isRetryable) {
      const hints = [error.detail['hint'] ?? [], 'if that region is lost, leave it out'].flat();
      const detail = { ...error.detail, region: endpoint.label, hint: hints.join('; ') };
      throw new StoreError(error.code, detail, error);
    }
    return { endpoint, found: null, note: `cannot reach ${endpoint.label}: ${error.reason}` };
  }
}

/** Retries an idempotent call, so that a gateway restart does not abort a region failover. */
async function retrying<Result>(
  call: () => Promise<Result>,
  clock: Clock,
  // Retry PRECONDITION_FAILED too: it means that the server has not seen our last change yet.
  isTransient = ({ isRetryable, code }: StoreError) =>
    isRetryable || code === 'PRECONDITION_FAILED',
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + RETRY_MS_MAX;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      const isLate = clock.monotonicMs() >= deadlineMs;
      if (isLate || !(error instanceof StoreError && isTransient(error))) throw error;
      await clock.sleep(VIEW_POLL_MS);
    }
  }
}

function unreachable(name: string): RegionAccess {
  const fail = () => Promise.reject(new StoreError('UNAVAILABLE', { region: name }));
  return {
    name,
    state: () => Promise.resolve(null),
    setMode: fail,
    backlog: fail,
    recoveryPoints: fail,
  };
}
