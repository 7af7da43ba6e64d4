import { Keyring, requireRecentView, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import type { RootKey } from '@azimuth/cluster-client';
import {
  inBatches,
  invalidArgument,
  openSealedText,
  required,
  ROOT_KEY_BYTES,
  sealText,
  StoreError,
  tryOpenText,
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

/** Nodes look for a roll call once a second. */
const ROLL_CALL_MS = 3_000;
const SECRETS_PER_COMMAND = 1_000;

/**
 * Makes the first root key of the settings the only one that the cluster needs. Returns the number
 * of secrets that it has sealed, and the fingerprint of the key. It can be repeated after a crash
 * at any step.
 *
 * @param input `fingerprint` names the first key of the caller's settings, if it has any
 * @throws StoreError PRECONDITION_FAILED, before any change, when a running node lacks the key
 */
export async function resealSecrets(
  cluster: Call,
  input: { readonly fingerprint?: string | undefined },
) {
  // A stolen access key must not move the cluster back to a retired root key.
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
  // After this time, a node knows which key seals now, or it refuses writes.
  if (needed.length > 1) await clock.sleep(WATCH_AGE_MAX_MS);
  requireRecentView(cluster.view);
  const count = await resealAll(cluster, keyring);
  await rootKey.change((record) => {
    if (String(record?.needed) === String(needed)) return { needed: [wanted] };
    throw new StoreError('PRECONDITION_FAILED', { reason: 'another reseal runs' });
  });
  return { count, fingerprint: wanted };
}

async function requireHeldByAll(rootKey: RootKey, wanted: string, clock: Clock): Promise<void> {
  const rollCall = `${wanted} ${clock.wallMs()}`;
  // Nodes that are gone have left theirs.
  for (const node of rootKey.reports.all().keys()) await rootKey.reports.update(node, () => null);
  await rootKey.change((record) => ({ ...required(record, 'record'), rollCall }));
  await clock.sleep(ROLL_CALL_MS);
  const answers = [...rootKey.reports.all()].filter(([, report]) => report.rollCall === rollCall);
  await rootKey.change((record) => ({ ...required(record, 'record'), rollCall: undefined }));
  const lacking = answers.filter(([, { held }]) => !held.includes(wanted)).map(([node]) => node);
  if (answers.length > 0 && lacking.length === 0) return;
  throw notHeld(wanted, lacking.join(', ') || 'any running node');
}

function notHeld(fingerprint: string, nodes: string): StoreError {
  return new StoreError('PRECONDITION_FAILED', {
    reason: `the root key ${fingerprint} is not in the settings of ${nodes}`,
    hint: 'first restart all servers with both keys: NEW,OLD',
  });
}

/** Token keys stay as they are, so that their sessions end with the old root key. */
async function resealAll(cluster: ClusterAccess, keyring: Keyring): Promise<number> {
  const rootKey = keyring.rootKey.opening();
  const reseal = (purpose: string, sealed: string): string =>
    sealText(rootKey, purpose, openSealedText(rootKey, purpose, sealed));
  let count = await resealOfAccounts(cluster, keyring);
  const { records } = new Targets(cluster);
  for (const name of records.all().keys()) {
    await records.update(
      name,
      (target) => target && { ...target, sealedUrl: reseal(targetPurpose(name), target.sealedUrl) },
    );
    count += 1;
  }
  await new ImportDocuments(cluster).sources.update(SOURCE, (source) => {
    if (source === null) return null;
    const sealedSecretKey = reseal(sourceSecretPurpose(source.endpoint), source.sealedSecretKey);
    return { ...source, sealedSecretKey };
  });
  for (const bucket of [...cluster.view.buckets()]) {
    const targets = Object.entries(replicationTargetsOf(bucket)).map(([destination, target]) => {
      const purpose = targetSecretPurpose(bucket.bucketId, destination);
      const sealedSecretKey = reseal(purpose, target.sealedSecretKey);
      return [destination, { ...target, sealedSecretKey }] as const;
    });
    if (targets.length > 0) await storeTargets(cluster, bucket, Object.fromEntries(targets));
    count += targets.length;
  }
  return count;
}

/** Seals the access keys and the KMS keys, which their accounts may be changing at the same time. */
async function resealOfAccounts({ metadata }: ClusterAccess, keyring: Keyring): Promise<number> {
  const rootKey = keyring.rootKey.opening();
  const secrets: RootCommands['Reseal']['args']['secrets'][number][] = [];
  for (const { kind, name, record } of (await readIdentities(metadata)).identities) {
    if (!('sealedSecretKey' in record)) continue;
    const [purpose, from] = [accessKeyPurpose(record), record.sealedSecretKey];
    if (tryOpenText(rootKey.subarray(0, ROOT_KEY_BYTES), purpose, from) !== null) continue;
    const to = sealText(rootKey, purpose, openSealedText(rootKey, purpose, from));
    secrets.push({ kind: 'identity', name: `${kind}/${name}`, from, to });
  }
  for (const keyId of keyring.keys.all().keys()) {
    const key = await keyring.keys.read(keyId);
    if (key === null) continue;
    keyring.resealed(key).materials.forEach(({ sealed: to }, version) => {
      const from = required(key.materials[version], 'material').sealed;
      secrets.push({ kind: 'document', name: keyring.keys.fullName(keyId), from, to });
    });
  }
  for (const batch of inBatches(secrets, SECRETS_PER_COMMAND))
    await metadata.root('Reseal', { secrets: batch });
  return secrets.length;
}
