import { Keyring, requireRecentView, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import type { RootKey } from '@azimuth/cluster-client';
import {
  inBatches,
  invalidArgument,
  decryptText,
  required,
  ROOT_KEY_BYTES,
  encryptText,
  StoreError,
  tryDecryptText,
} from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { readIdentities } from '@azimuth/iam';
import {
  ImportDocuments,
  SOURCE,
  sourceSecretPurpose,
  targetPurpose,
  Targets,
} from '@azimuth/jobs';
import { accessKeyPurpose } from '@azimuth/records';
import type { RootCommands } from '@azimuth/records';
import { replicationTargetsOf, targetSecretPurpose } from '@azimuth/s3-protocol';

import { requireRootKey } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import type { Call } from '../operation';
import { storeTargets } from '../regions/target-operations';

/** How long nodes get to report which root keys they have. They poll every second. */
const ROLL_CALL_MS = 3_000;
const SECRETS_PER_COMMAND = 1_000;

/**
 * Re-encrypts all secrets with the first configured root key, so the other root keys can be
 * retired. Returns the secret count and the key's fingerprint. Safe to repeat after a crash.
 *
 * @param input `fingerprint` selects which root key to use instead of this server's first
 * @throws StoreError PRECONDITION_FAILED, before any change, when a running node lacks the key
 */
export async function rewrapSecrets(
  cluster: Call,
  input: { readonly fingerprint?: string | undefined },
) {
  // A remote caller has shown only an access key, which may be stolen. That must not be enough to
  // re-encrypt all secrets under an old root key.
  if (cluster.isRemote && input.fingerprint !== undefined)
    throw invalidArgument('choosing the root key needs the cluster secret');
  await requireRootKey(cluster);
  const [keyring, clock] = [new Keyring(cluster), cluster.clock];
  const { rootKey } = keyring;
  const wanted = input.fingerprint ?? required(rootKey.held[0], 'root key');
  if (!rootKey.held.includes(wanted)) throw notHeld(wanted, 'this server');
  if (rootKey.record?.needed[0] !== wanted) await requireHeldByAll(rootKey, wanted, clock);
  const { needed } = await rootKey.change((record) => ({
    needed: [...new Set([wanted, ...(record?.needed ?? [])])],
  }));
  // If the root key changed, wait until every node either knows the new one or rejects writes
  // because its cached state is too old. Otherwise one could still encrypt with the old key.
  if (needed.length > 1) await clock.sleep(WATCH_AGE_MAX_MS);
  requireRecentView(cluster.view);
  const count = await rewrapAll(cluster, keyring);
  await rootKey.change((record) => {
    if (String(record?.needed) === String(needed)) return { needed: [wanted] };
    throw new StoreError('PRECONDITION_FAILED', { reason: 'another reseal runs' });
  });
  return { count, fingerprint: wanted };
}

async function requireHeldByAll(rootKey: RootKey, wanted: string, clock: Clock): Promise<void> {
  const rollCall = `${wanted} ${clock.wallMs()}`;
  // Delete the nodes' old reports of their root keys: a removed node never deletes its own.
  for (const node of rootKey.reports.all().keys()) await rootKey.reports.update(node, () => null);
  await rootKey.change((record) => ({ ...required(record, 'record'), rollCall }));
  await clock.sleep(ROLL_CALL_MS);
  const responses = [...rootKey.reports.all()].filter(([, report]) => report.rollCall === rollCall);
  await rootKey.change((record) => ({ ...required(record, 'record'), rollCall: undefined }));
  const lacking = responses.filter(([, { held }]) => !held.includes(wanted)).map(([node]) => node);
  if (responses.length > 0 && lacking.length === 0) return;
  throw notHeld(wanted, lacking.join(', ') || 'any running node');
}

function notHeld(fingerprint: string, nodes: string): StoreError {
  return new StoreError('PRECONDITION_FAILED', {
    reason: `the root key ${fingerprint} is not in the settings of ${nodes}`,
    hint: 'first restart all servers with both keys: NEW,OLD',
  });
}

/** Re-encrypts secrets with the new root key, except STS token keys: old sessions must end. */
async function rewrapAll(cluster: ClusterAccess, keyring: Keyring): Promise<number> {
  const rootKey = keyring.rootKey.decryptionKeys();
  const rewrap = (purpose: string, ciphertext: string): string =>
    encryptText(rootKey, purpose, decryptText(rootKey, purpose, ciphertext));
  let count = await rewrapAccountSecrets(cluster, keyring);
  const { records } = new Targets(cluster);
  for (const name of records.all().keys()) {
    await records.update(
      name,
      (target) => target && { ...target, sealedUrl: rewrap(targetPurpose(name), target.sealedUrl) },
    );
    count += 1;
  }
  await new ImportDocuments(cluster).sources.update(SOURCE, (source) => {
    if (source === null) return null;
    const sealedSecretKey = rewrap(sourceSecretPurpose(source.endpoint), source.sealedSecretKey);
    return { ...source, sealedSecretKey };
  });
  for (const bucket of [...cluster.view.buckets()]) {
    const targets = Object.entries(replicationTargetsOf(bucket)).map(([destination, target]) => {
      const purpose = targetSecretPurpose(bucket.bucketId, destination);
      const sealedSecretKey = rewrap(purpose, target.sealedSecretKey);
      return [destination, { ...target, sealedSecretKey }] as const;
    });
    if (targets.length > 0) await storeTargets(cluster, bucket, Object.fromEntries(targets));
    count += targets.length;
  }
  return count;
}

/** Re-encrypts access keys and KMS keys, which their accounts may be changing concurrently. */
async function rewrapAccountSecrets(
  { metadata }: ClusterAccess,
  keyring: Keyring,
): Promise<number> {
  const rootKey = keyring.rootKey.decryptionKeys();
  const secrets: RootCommands['Reseal']['args']['secrets'][number][] = [];
  for (const { kind, name, record } of (await readIdentities(metadata)).identities) {
    if (!('sealedSecretKey' in record)) continue;
    const [purpose, from] = [accessKeyPurpose(record), record.sealedSecretKey];
    if (tryDecryptText(rootKey.subarray(0, ROOT_KEY_BYTES), purpose, from) !== null) continue;
    const to = encryptText(rootKey, purpose, decryptText(rootKey, purpose, from));
    secrets.push({ kind: 'identity', name: `${kind}/${name}`, from, to });
  }
  for (const keyId of keyring.keys.all().keys()) {
    const key = await keyring.keys.read(keyId);
    if (key === null) continue;
    keyring.rewrapped(key).materials.forEach(({ sealed: to }, version) => {
      const from = required(key.materials[version], 'material').sealed;
      secrets.push({ kind: 'document', name: keyring.keys.fullName(keyId), from, to });
    });
  }
  for (const batch of inBatches(secrets, SECRETS_PER_COMMAND))
    await metadata.root('Reseal', { secrets: batch });
  return secrets.length;
}
