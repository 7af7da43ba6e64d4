import { invalidArgument } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { ACCESS_OPERATIONS } from './access/access-operations';
import { AUDIT_OPERATIONS } from './audit/audit-operations';
import { TRAIL_OPERATIONS } from './audit/trail-operations';
import { BACKUP_OPERATIONS } from './backups/backup-operations';
import { EXPORT_OPERATIONS } from './backups/export-backup';
import { BUCKET_OPERATIONS } from './buckets/bucket-operations';
import { INVENTORY_OPERATIONS } from './buckets/inventory-operations';
import { LIMIT_OPERATIONS } from './buckets/limit-operations';
import { NOTIFICATION_OPERATIONS } from './buckets/notification-operations';
import { CLOCK_OPERATIONS } from './clock-operations';
import { requireMap } from './cluster-access';
import type { ClusterAccess } from './cluster-access';
import { EXPLAIN_OPERATIONS } from './explain/explain-operations';
import { GATEWAY_OPERATIONS } from './gateways/gateway-operations';
import { IMPORT_OPERATIONS } from './imports/import-operations';
import { JOB_OPERATIONS } from './job-operations';
import { KEY_OPERATIONS } from './keys/key-operations';
import { LOSS_OPERATIONS } from './loss/loss-operations';
import type { Call, Operation } from './operation';
import { RECOVERY_OPERATIONS } from './recovery/recovery-operations';
import { REGION_OPERATIONS } from './regions/region-operations';
import { REPLICATION_OPERATIONS } from './regions/replication-operations';
import { TARGET_OPERATIONS } from './regions/target-operations';
import { REWIND_OPERATIONS } from './rewind/rewind-operations';
import { WINDOW_OPERATIONS } from './rewind/window-operations';
import { STATUS_OPERATIONS } from './status/status-operations';
import { METADATA_OPERATIONS } from './topology/metadata-operations';
import { PLAN_OPERATIONS } from './topology/plan-operations';
import { PROFILE_OPERATIONS } from './topology/profile-operations';
import { STORAGE_CLASS_OPERATIONS } from './topology/storage-class-operations';
import { TOPOLOGY_OPERATIONS } from './topology/topology-operations';

const TABLE = {
  ...STATUS_OPERATIONS,
  ...GATEWAY_OPERATIONS,
  ...EXPLAIN_OPERATIONS,
  ...PLAN_OPERATIONS,
  ...TOPOLOGY_OPERATIONS,
  ...METADATA_OPERATIONS,
  ...RECOVERY_OPERATIONS,
  ...LOSS_OPERATIONS,
  ...PROFILE_OPERATIONS,
  ...STORAGE_CLASS_OPERATIONS,
  ...REGION_OPERATIONS,
  ...REPLICATION_OPERATIONS,
  ...TARGET_OPERATIONS,
  ...IMPORT_OPERATIONS,
  ...BUCKET_OPERATIONS,
  ...REWIND_OPERATIONS,
  ...WINDOW_OPERATIONS,
  ...LIMIT_OPERATIONS,
  ...NOTIFICATION_OPERATIONS,
  ...INVENTORY_OPERATIONS,
  ...AUDIT_OPERATIONS,
  ...TRAIL_OPERATIONS,
  ...KEY_OPERATIONS,
  ...ACCESS_OPERATIONS,
  ...JOB_OPERATIONS,
  ...CLOCK_OPERATIONS,
  ...BACKUP_OPERATIONS,
  ...EXPORT_OPERATIONS,
};

export type OperationName = keyof typeof TABLE;

type TypesOf<Name extends OperationName> =
  (typeof TABLE)[Name] extends Operation<infer Input, infer Result, infer Step>
    ? { input: Input; result: Result; step: Step }
    : never;
export type InputOf<Name extends OperationName> = TypesOf<Name>['input'];
export type ResultOf<Name extends OperationName> = TypesOf<Name>['result'];
export type StepOf<Name extends OperationName> = TypesOf<Name>['step'];

/** All admin operations by name. `action` is the IAM permission that each requires. */
export const OPERATIONS: ReadonlyMap<string, Operation & { readonly action: string }> = new Map(
  Object.entries(TABLE).map(([name, each]) => [name, { ...each, action: `admin:${name}` }]),
);

export interface CallOptions<Step> {
  /** Cancels the operation's waits and scans. Committed changes stay. */
  readonly signal?: AbortSignal;
  /** Receives progress steps. The operation awaits it (backpressure), and fails if it throws. */
  readonly onProgress?: (steps: readonly Step[]) => Promise<void> | void;
  /** True for a caller without the cluster secret. */
  readonly isRemote?: boolean;
  readonly callerStore?: Call['callerStore'];
}

/**
 * Checks the input, and runs the operation. The result is null when the operation has none. It
 * checks no permission: whoever has `cluster` has the admin identity.
 *
 * @throws StoreError INVALID_ARGUMENT, before any change, for an unknown name or a wrong input. It
 *   never quotes a value, which may be a secret. UNAVAILABLE without a quorum.
 */
export async function callOperation<Name extends OperationName>(
  cluster: ClusterAccess,
  name: Name,
  input: InputOf<Name>,
  options: CallOptions<StepOf<Name>> = {},
): Promise<ResultOf<Name>> {
  const { signal = new AbortController().signal, onProgress, callerStore } = options;
  const operation = OPERATIONS.get(name);
  if (operation === undefined) throw invalidArgument(`there is no operation ${name}`);
  const { data, error } = operation.input.safeParse(input);
  if (error !== undefined) {
    const refused = error.issues.map(({ path, message }) => [...path, message].join(': '));
    throw invalidArgument(`wrong input: ${refused.join('; ')}`);
  }
  if (operation.needsQuorum) await requireMap(cluster);
  signal.throwIfAborted();
  const call = {
    ...cluster,
    clock: abortable(cluster.clock, signal),
    callerStore,
    isRemote: options.isRemote ?? false,
    signal,
    report: async (progress: unknown) => {
      signal.throwIfAborted();
      await onProgress?.([progress].flat());
    },
  };
  return (await operation.run(call, data as never)) ?? null;
}

function abortable(clock: Clock, signal: AbortSignal): Clock {
  return {
    inner: clock,
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    schedule: (delayMs, callback) => clock.schedule(delayMs, callback),
    defer: (callback) => clock.defer(callback),
    idleMs: () => clock.idleMs(),
    sleep: (delayMs, own = signal) => clock.sleep(delayMs, own),
  };
}
