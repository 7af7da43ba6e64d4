import { requireEnabled } from '@azimuth/cluster-client';
import type { KeyRecord, Kms } from '@azimuth/cluster-client';
import { dictionaryOf } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

import type { RequestAccess } from '../../access/authorize';
import { NO_BUCKET, requireKeyAccess } from '../../access/key-access';
import type { KeyUse } from '../../access/key-access';
import type { PrincipalIds } from '../../access/policy/bound-principals';
import type { Principal } from '../../access/principals/principal';

/** A KMS API error. `type` is its name in the API reference, without `Exception`. */
export class KmsError extends Error {
  readonly type: string;

  constructor(type: string, message: string) {
    super(message);
    this.type = type;
  }
}

/** An authenticated call of the KMS API. */
export interface KmsCall {
  readonly action: string;
  readonly principal: Principal;
  readonly access: RequestAccess;
  readonly kms: Kms;
  /** Returns the latest Object Lock expiry of all versions encrypted with this KMS key. */
  readonly lockEndOf: (keyArn: string) => Promise<number>;
  /** Estimates the wall time from the metadata, in case our own clock lags; 0 if unknown. */
  readonly clusterTimeMs: () => Promise<number>;
  readonly ids: PrincipalIds;
  /** True for the account of the cluster's root credentials. */
  readonly isOperator: boolean;
  readonly nowMs: number;
  /** Reports each key that the call accesses, for the request's log and audit records. */
  readonly onKey: (arn: string) => void;
}

export type KmsActions = Readonly<
  Record<string, (input: unknown, call: KmsCall) => Promise<object>>
>;

export function kmsAction<Shape extends z.ZodRawShape>(
  shape: Shape,
  run: (input: z.infer<z.ZodObject<Shape>>, call: KmsCall) => Promise<object>,
): KmsActions[string] {
  // Reject DryRun, which is unsupported: ignoring it would perform the action.
  const schema = z.object({
    ...shape,
    DryRun: z.literal(false).optional(),
    Recipient: z.never().optional(),
  });
  return (input, call) => {
    const { data, error } = schema.safeParse(input);
    if (error === undefined) return run(data as z.infer<z.ZodObject<Shape>>, call);
    throw new KmsError(
      'Validation',
      error.issues
        .map(({ path, message }) => `${path.join('.')}: ${message}`)
        .slice(0, 5)
        .join('; '),
    );
  };
}

export const KeyId = z.string().min(1).max(2_048);
export const Context = dictionaryOf(z.string(), z.string())
  .refine((context) => JSON.stringify(context).length <= 8_192, 'too long')
  .optional();
export const PAGING = {
  Limit: z.int().min(1).max(1_000).default(100),
  Marker: z.string().default(''),
};

/** A page of a list. The marker is the name of the last item of the page before. */
export function page<Item>(
  field: string,
  items: readonly Item[],
  nameOf: (item: Item) => string,
  { Limit, Marker }: { readonly Limit: number; readonly Marker: string },
): object {
  const rest = items
    .filter((item) => nameOf(item) > Marker)
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const last = rest.length > Limit ? rest[Limit - 1] : undefined;
  return {
    [field]: rest.slice(0, Limit),
    Truncated: last !== undefined,
    NextMarker: last === undefined ? undefined : nameOf(last),
  };
}

/** Finds a KMS key, and requires permission for `use.operation` on it (default: `call.action`). */
export async function allowedKey(
  call: KmsCall,
  name: string,
  use: Partial<KeyUse> = {},
): Promise<KeyRecord> {
  const key = await call.kms.keyring.resolve(call.principal.accountId, name);
  call.onKey(key.arn);
  await requireKeyAccess(call, key, { operation: call.action, ...use });
  return key;
}

/** As `allowedKey`, for the actions that only the account of the key can take. */
export async function ownKey(call: KmsCall, name: string): Promise<KeyRecord> {
  const key = await allowedKey(call, name);
  if (key.accountId !== call.principal.accountId) throw new S3Error('AccessDenied');
  return key;
}

/** Changes a key that is not pending deletion. Returns the empty response. */
export async function changeKey(
  call: KmsCall,
  name: string,
  change: (key: KeyRecord) => Partial<KeyRecord>,
): Promise<object> {
  const { keyId } = await ownKey(call, name);
  await call.kms.keyring.change(keyId, (key) => {
    if (key.state === 'PendingDeletion') requireEnabled(key);
    return { ...key, ...change(key) };
  });
  return {};
}

/** Requires the permission for an action that only identity policies control. */
export function requireAction({ access, action }: KmsCall, arn = '*'): Promise<void> {
  return access.require(`kms:${action}`, { ...NO_BUCKET, arn });
}

export function requireQuota(count: number, max: number, noun: string): void {
  if (count >= max) throw new KmsError('LimitExceeded', `The limit of ${max} ${noun} is reached.`);
}
