/** Admin operations on KMS keys and root keys. Tenants use the AWS KMS API instead. */
import {
  isSignedKeyring,
  isValidKey,
  keyNotFound,
  Keyring,
  lockEndOfKey,
  restoreKeyring,
} from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { hasCode, invalidArgument } from '@azimuth/common';
import { changeIdentities, defaultKeyPolicy } from '@azimuth/iam';
import type { EncryptionProgress } from '@azimuth/records';
import { HELD_UNTIL_MS } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { openOnDisks } from '../backups/backup-operations';
import { bucketNamed, countStoredVersions } from '../buckets/bucket-records';
import { scanBucket } from '../buckets/scan-bucket';
import { recordedRootKey, requireRootKey } from '../cluster-access';
import { reads, text, writes } from '../operation';
import type { Call } from '../operation';
import { pruneKeyring } from './invalid-keys';
import { keyImpact } from './key-impact';
import { rewrapSecrets } from './rewrap-secrets';

/** Input field that names a KMS key of any account, by id, ARN or alias. */
const KEY = { key: text };
/** Placeholder values listed for an invalid key record, whose own fields may have any type. */
const INVALID_KEY = { accountId: '', state: 'Invalid', externalKey: undefined, description: '' };

/** Progress of encrypting or rewrapping a bucket. `total` is its initial version count. */
type Conversion = EncryptionProgress & { readonly bucket: string; readonly total: number };

export const KEY_OPERATIONS = {
  ListKeys: reads({}, (call) =>
    [...new Keyring(call).keys.all()].map(([keyId, key]) => {
      const {
        accountId,
        state,
        externalKey = null,
        description,
      } = isValidKey(keyId, key) ? key : INVALID_KEY;
      return { keyId, accountId, state, externalKey, versions: key.materials.length, description };
    }),
  ),
  /** Fingerprints of the root keys that the cluster needs. The first one encrypts new secrets. */
  ListRootKeys: reads({}, async (call) => (await recordedRootKey(call)).record?.needed ?? []),
  GetKeyImpact: reads(KEY, async (call, input) => {
    const key = keyNamed(call, input.key);
    // Find out if a version encrypted with this key is locked indefinitely, as by a legal hold. The
    // scan in `keyImpact` cannot tell, because it skips deleted but restorable versions.
    const isHeld = (await lockEndOfKey(call, key.arn)) === HELD_UNTIL_MS;
    return { key: key.arn, isHeld, buckets: await keyImpact(call, key) };
  }),
  RotateKey: writes(KEY, async (call, input) => {
    await requireRootKey(call);
    const { keyId, externalKey } = keyNamed(call, input.key);
    if (externalKey !== undefined) throw invalidArgument(`rotate ${externalKey} in its key server`);
    const keyring = new Keyring(call);
    const { materials } = await keyring.change(keyId, (key) => keyring.rotated(key, 'ON_DEMAND'));
    return { keyId, versions: materials.length };
  }),
  /** Rotates the bucket keys and re-wraps all data keys. Default: of all buckets. */
  RewrapDataKeys: writes({ bucket: text.optional() }, async (call: Call<Conversion>, input) => {
    await requireRootKey(call);
    if (input.bucket !== undefined) return convert(call, input.bucket, 'rewrap');
    let failed = 0;
    for (const { name } of [...call.view.buckets()]) {
      try {
        failed += (await convert(call, name, 'rewrap')).failed;
      } catch (error) {
        if (!hasCode(error, 'BUCKET_NOT_FOUND')) throw error;
      }
    }
    return { failed };
  }),
  EncryptBucket: writes({ bucket: text }, (call: Call<Conversion>, { bucket }) =>
    convert(call, bucket, 'encrypt'),
  ),
  // If a client disables a KMS key or denies all access to it, even versions under Object Lock
  // become unreadable. ResetKeyPolicy and EnableKey let an operator undo that.
  ResetKeyPolicy: writes(KEY, async (call, input) => {
    const { keyId, accountId, isManaged } = keyNamed(call, input.key);
    if (isManaged === true) throw invalidArgument('the policy of a managed key is fixed');
    // Bypass `Keyring.change`, which would fail if the key's account is over its quota.
    await new Keyring(call).keys.update(keyId, (key) => {
      if (key === null) throw keyNotFound(keyId);
      return { ...key, policy: defaultKeyPolicy(accountId) };
    });
    return { keyId, accountId };
  }),
  EnableKey: writes(KEY, async (call, input) => {
    const { keyId } = keyNamed(call, input.key);
    const enabled = { state: 'Enabled', deletionMs: undefined } as const;
    await new Keyring(call).change(keyId, (key) => ({ ...key, ...enabled }));
    return { keyId };
  }),
  ResealSecrets: writes({ fingerprint: text.optional() }, rewrapSecrets),
  RotateTokenKey: writes({}, async (call) => {
    await requireRootKey(call);
    const { changes } = await changeIdentities(call.metadata, ({ identities }) => ({
      changes: identities.flatMap(({ kind, name }) =>
        kind === 'token-key' ? [{ kind, name, record: null }] : [],
      ),
    }));
    return { removed: changes.length };
  }),
  /** Restores KMS keys from backup `id`, or from a `keyring` that is signed with the root key. */
  RestoreKeyring: writes(
    { id: text.optional(), keyring: z.string().optional(), signature: text.default('') },
    async (call, { id, keyring: given, signature }) => {
      await requireRootKey(call);
      const keyring = new Keyring(call);
      if (
        given !== undefined &&
        !isSignedKeyring(given, signature, keyring.rootKey.decryptionKeys())
      )
        throw invalidArgument(
          'the keyring is not signed with a root key of this server',
          'use `azimuth kms restore --from` of this release, with the root key of the servers',
        );
      const copy = given ?? (await openOnDisks(call, id)).manifest.keyring;
      return { arns: await restoreKeyring(keyring, copy) };
    },
  ),
  /** Deletes invalid KMS keys. Needs the cluster secret: it skips the deletion waiting period. */
  PruneKeyring: {
    ...writes({ ids: z.array(text).default([]) }, pruneKeyring),
    needsLocalCaller: true,
  },
};

/** Finds a KMS key by id, ARN or alias. A match by id or ARN takes precedence over an alias. */
function keyNamed(call: Call, name: string): KeyRecord {
  const keyring = new Keyring(call);
  const keys = [...keyring.keys.all()].flatMap(([id, key]) => (isValidKey(id, key) ? key : []));
  const exact = keys.find(({ keyId, arn }) => name === keyId || name === arn);
  if (exact !== undefined) return exact;
  const aliased = new Set(
    [...keyring.aliases.all()]
      .filter(([alias]) => `:${keyring.arnPrefix}${alias}`.endsWith(`:${name}`))
      .map(([, keyId]) => keyId),
  );
  const [key, other] = keys.filter(({ keyId }) => aliased.has(keyId));
  if (key !== undefined && other === undefined) return key;
  const reason = key === undefined ? `there is no key ${name}` : `several accounts have ${name}`;
  throw invalidArgument(reason, '`azimuth kms list` shows the ids');
}

/** Has the curator encrypt or rewrap a bucket. Returns the number of failed versions. */
async function convert(call: Call<Conversion>, bucket: string, purpose: 'encrypt' | 'rewrap') {
  const total = await countStoredVersions(call, (await bucketNamed(call, bucket)).bucketId);
  const { result } = await scanBucket(call, { bucket, purpose, timeLimitSeconds: Infinity }, (at) =>
    call.report({ bucket, total, ...at }),
  );
  return { failed: result.failed };
}
