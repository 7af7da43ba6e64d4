import { PENDING_DAYS_MIN, requireEnabled } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { isFutureDated } from '@azimuth/records';
import { DAY_MS, HELD_UNTIL_MS, S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

import {
  allowedKey,
  changeKey,
  KeyId,
  kmsAction,
  KmsError,
  ownKey,
  page,
  PAGING,
  requireAction,
  requireQuota,
} from './kms-action';
import type { KmsActions, KmsCall } from './kms-action';
import { checkedKeyPolicy, defaultKeyPolicy, POLICY_INPUT } from './policy-actions';

const KEYS_PER_ACCOUNT_MAX = 1_000;
const ON_DEMAND_MATERIALS_MAX = 100;
const TAGS_MAX = 50;

const Description = z.string().max(8_192);
const Tags = z
  .array(z.object({ TagKey: z.string().min(1).max(128), TagValue: z.string().max(256) }))
  .max(TAGS_MAX)
  .transform((tags) => Object.fromEntries(tags.map(({ TagKey, TagValue }) => [TagKey, TagValue])));
const SYMMETRIC = {
  KeySpec: 'SYMMETRIC_DEFAULT',
  CustomerMasterKeySpec: 'SYMMETRIC_DEFAULT',
  KeyUsage: 'ENCRYPT_DECRYPT',
  MultiRegion: false,
};

const createKey = kmsAction(
  {
    ...POLICY_INPUT,
    Policy: z.string().optional(),
    Description: Description.default(''),
    Tags: Tags.default({}),
    KeySpec: z.literal(SYMMETRIC.KeySpec).optional(),
    CustomerMasterKeySpec: z.literal(SYMMETRIC.KeySpec).optional(),
    KeyUsage: z.literal(SYMMETRIC.KeyUsage).optional(),
    MultiRegion: z.literal(false).optional(),
    Origin: z.enum(['AWS_KMS', 'EXTERNAL_KEY_STORE']).default('AWS_KMS'),
    XksKeyId: z
      .string()
      .regex(/^\w[\w.:/-]{0,255}$/)
      .optional(),
  },
  async (input, call) => {
    const { Description: description, Tags: tags, XksKeyId: externalKey, Policy } = input;
    const { accountId } = call.principal;
    await requireAction(call);
    if ((input.Origin === 'AWS_KMS') !== (externalKey === undefined))
      throw new KmsError('Validation', 'XksKeyId goes with the origin EXTERNAL_KEY_STORE.');
    requireQuota(keysOf(call).length, KEYS_PER_ACCOUNT_MAX, 'keys');
    if (externalKey !== undefined) {
      // The external KMS does not know our accounts, so only the operator may register its keys.
      if (!call.isOperator) throw new S3Error('AccessDenied');
      await call.kms.driver.generate(externalKey);
    }
    const owner = {
      accountId,
      arn: `${call.kms.keyring.arnPrefix}${accountId}:key/*`,
      tags,
      grants: [],
    };
    const policy =
      Policy === undefined
        ? defaultKeyPolicy(accountId)
        : await checkedKeyPolicy({ ...input, Policy }, owner, call);
    const key = await call.kms.keyring.create({
      accountId,
      description,
      tags,
      externalKey,
      policy,
    });
    call.onKey(key.arn);
    return describeKey(key);
  },
);

/** KMS actions for the key lifecycle. Only symmetric encryption keys exist. */
export const KEY_ACTIONS: KmsActions = {
  CreateKey: createKey,
  DescribeKey: kmsAction({ KeyId }, async (input, call) =>
    describeKey(await allowedKey(call, input.KeyId)),
  ),
  ListKeys: kmsAction(PAGING, async (input, call) => {
    await requireAction(call);
    return page(
      'Keys',
      keysOf(call).map(({ keyId, arn }) => ({ KeyId: keyId, KeyArn: arn })),
      (key) => key.KeyId,
      input,
    );
  }),
  UpdateKeyDescription: kmsAction({ KeyId, Description }, (input, call) =>
    changeKey(call, input.KeyId, () => ({ description: input.Description })),
  ),
  EnableKey: kmsAction({ KeyId }, (input, call) =>
    changeKey(call, input.KeyId, () => ({ state: 'Enabled' })),
  ),
  DisableKey: kmsAction({ KeyId }, (input, call) =>
    changeKey(call, input.KeyId, () => ({ state: 'Disabled' })),
  ),
  ScheduleKeyDeletion: kmsAction(
    { KeyId, PendingWindowInDays: z.int().min(PENDING_DAYS_MIN).max(30).default(30) },
    async (input, call) => {
      const { PendingWindowInDays } = input;
      const { arn } = await ownKey(call, input.KeyId);
      await requireUnlocked(arn, call);
      // If our clock lags, start the waiting period at the cluster's time, or it would end early.
      const clusterMs = await call.clusterTimeMs();
      const fromMs = isFutureDated(clusterMs, call.nowMs) ? clusterMs : call.nowMs;
      const deletionMs = fromMs + PendingWindowInDays * DAY_MS;
      await changeKey(call, arn, () => ({ state: 'PendingDeletion', deletionMs }));
      return {
        KeyId: arn,
        KeyState: 'PendingDeletion',
        DeletionDate: deletionMs / 1000,
        PendingWindowInDays,
      };
    },
  ),
  CancelKeyDeletion: kmsAction({ KeyId }, async (input, call) => {
    const { keyId, arn } = await ownKey(call, input.KeyId);
    await call.kms.keyring.change(keyId, (key) => {
      if (key.state !== 'PendingDeletion')
        throw new KmsError('KMSInvalidState', `${arn} is not pending deletion.`);
      return { ...key, state: 'Disabled', deletionMs: undefined };
    });
    return { KeyId: arn };
  }),
  EnableKeyRotation: kmsAction(
    { KeyId, RotationPeriodInDays: z.int().min(90).max(2_560).default(365) },
    ({ RotationPeriodInDays: days, ...input }, call) =>
      changeKey(call, input.KeyId, (key) =>
        rotatable(key).rotation?.days === days
          ? {}
          : { rotation: { days, nextMs: call.nowMs + days * DAY_MS } },
      ),
  ),
  DisableKeyRotation: kmsAction({ KeyId }, (input, call) =>
    changeKey(call, input.KeyId, (key) => ({ ...rotatable(key), rotation: undefined })),
  ),
  GetKeyRotationStatus: kmsAction({ KeyId }, async (input, call) => {
    const { arn, rotation } = await allowedKey(call, input.KeyId);
    return {
      KeyId: arn,
      KeyRotationEnabled: rotation !== undefined,
      RotationPeriodInDays: rotation?.days,
      NextRotationDate: rotation && rotation.nextMs / 1000,
    };
  }),
  RotateKeyOnDemand: kmsAction({ KeyId }, async (input, call) => {
    await changeKey(call, input.KeyId, (key) => {
      requireQuota(key.materials.length, ON_DEMAND_MATERIALS_MAX, 'versions of a key');
      return call.kms.keyring.rotated(rotatable(key), 'ON_DEMAND');
    });
    return { KeyId: input.KeyId };
  }),
  ListKeyRotations: kmsAction({ KeyId, ...PAGING }, async (input, call) => {
    const { arn, materials } = await ownKey(call, input.KeyId);
    const rotations = materials.slice(1).map(({ createdMs, cause }) => ({
      KeyId: arn,
      RotationDate: createdMs / 1000,
      RotationType: cause,
    }));
    return page('Rotations', rotations, ({ RotationDate }) => RotationDate.toFixed(3), input);
  }),
  TagResource: kmsAction({ KeyId, Tags }, (input, call) =>
    changeKey(call, input.KeyId, (key) => {
      const tags = { ...key.tags, ...input.Tags };
      requireQuota(Object.keys(tags).length - 1, TAGS_MAX, 'tags');
      return { tags };
    }),
  ),
  UntagResource: kmsAction({ KeyId, TagKeys: z.array(z.string()) }, (input, call) =>
    changeKey(call, input.KeyId, ({ tags }) => ({
      tags: Object.fromEntries(
        Object.entries(tags).filter(([name]) => !input.TagKeys.includes(name)),
      ),
    })),
  ),
  ListResourceTags: kmsAction({ KeyId, ...PAGING }, async (input, call) => {
    const { tags } = await ownKey(call, input.KeyId);
    return page(
      'Tags',
      Object.entries(tags).map(([TagKey, TagValue]) => ({ TagKey, TagValue })),
      (tag) => tag.TagKey,
      input,
    );
  }),
};

function keysOf({ kms, principal }: KmsCall): readonly KeyRecord[] {
  return [...kms.keyring.keys.all().values()].filter(
    ({ accountId }) => accountId === principal.accountId,
  );
}

/** Throws if the key encrypts a locked version (E-12), without revealing whose or which. */
async function requireUnlocked(arn: string, { lockEndOf, nowMs }: KmsCall): Promise<void> {
  const endMs = await lockEndOf(arn);
  if (endMs <= nowMs) return;
  const lock =
    endMs === HELD_UNTIL_MS
      ? 'has a legal hold or an event hold, or is in a recovery window'
      : `is locked until ${new Date(endMs).toJSON()}`;
  throw new KmsError('KMSInvalidState', `${arn} encrypts an object version that ${lock}.`);
}

function rotatable(key: KeyRecord): KeyRecord {
  requireEnabled(key);
  if (key.externalKey === undefined) return key;
  throw new KmsError('UnsupportedOperation', `Rotate ${key.externalKey} in its key server.`);
}

function describeKey(key: KeyRecord): object {
  const { externalKey, deletionMs } = key;
  const KeyMetadata = {
    ...SYMMETRIC,
    AWSAccountId: key.accountId,
    KeyId: key.keyId,
    Arn: key.arn,
    CreationDate: key.createdMs / 1000,
    DeletionDate: deletionMs === undefined ? undefined : deletionMs / 1000,
    Description: key.description,
    Enabled: key.state === 'Enabled',
    KeyState: key.state,
    KeyManager: key.isManaged === true ? 'AWS' : 'CUSTOMER',
    EncryptionAlgorithms: [SYMMETRIC.KeySpec],
    ...(externalKey === undefined
      ? { Origin: 'AWS_KMS' }
      : { Origin: 'EXTERNAL_KEY_STORE', XksKeyConfiguration: { Id: externalKey } }),
  };
  return { KeyMetadata };
}
