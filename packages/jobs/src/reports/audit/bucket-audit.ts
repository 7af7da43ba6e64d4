import { isDeepStrictEqual } from 'node:util';

import {
  Documents,
  IdentityTable,
  indexGroupsOf,
  Keyring,
  readUsage,
} from '@azimuth/cluster-client';
import type { DocumentAccess, IdentitySnapshot } from '@azimuth/cluster-client';
import { countEach, hasCode, required, schedulerOf } from '@azimuth/common';
import { accountDirectory, clusterRootPrincipal } from '@azimuth/iam';
import type { AccountDirectory } from '@azimuth/iam';
import { describeLosses, survivalClasses, weakestLosses } from '@azimuth/placement';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import {
  bucketConfiguration,
  dayMsOf,
  defaultRetentionOf,
  encryptionOf,
  lifecycleOf,
  notificationOf,
  notificationTargetsOf,
  objectLockOf,
  outagePolicyOf,
  ownershipOf,
  publicAccessBlockOf,
  replicationOf,
  windowDaysOf,
} from '@azimuth/s3-protocol';

import { TargetRegistry } from '../../notifications/targets';
import type { DeliveryContext } from '../delivery';
import { inventoriesOf } from '../inventory/inventory';
import { lastRunOf } from '../inventory/inventory-schedule';
import { deliverToChosen } from '../report-context';
import type { ChosenBucket, ReportContext } from '../report-context';
import { findingsOf } from './bucket-findings';
import type { Baseline, BucketFacts, BucketFinding } from './bucket-findings';
import { BucketReach } from './bucket-reach';

const BUCKETS_PER_STEP = 200;
const BUCKETS_PER_FILE = 1_000;
const MIB = 1024 * 1024;
const FILE_LENGTH_MAX = 8 * MIB;
/**
 * Size limits, in JSON characters, for an audit's lists of who can access each bucket. The limit of
 * a response or report is split equally among accounts, and an account's share among its buckets,
 * so one large policy cannot crowd out others. A response gets less, as it is held in memory.
 */
const REACH_LENGTH_MAX = {
  bucket: 4 * MIB,
  account: 32 * MIB,
  response: 64 * MIB,
  report: 1024 * MIB,
};
export const AUDIT_SCHEDULE_NAME = 'daily';

export interface AuditedBucket extends BucketFacts {
  readonly findings: readonly BucketFinding[];
}

export interface AuditSchedule {
  readonly bucket: ChosenBucket;
  readonly baseline: Baseline;
  readonly writtenMs: number;
}

interface AuditAccess extends Pick<DeliveryContext, 'metadata' | 'view' | 'clock'> {
  /** Returns cached IAM identities. Without this callback, the audit queries the root leader. */
  readonly identities?: () => IdentitySnapshot;
  readonly signal?: AbortSignal;
}

export function auditSchedules(access: DocumentAccess): Documents<AuditSchedule> {
  return new Documents(access, 'bucket-audit');
}

/** Reads all accounts from the leader of the root Raft group, without using a cache. */
export async function readAccounts({ metadata, view }: Omit<AuditAccess, 'clock'>) {
  const { settings } = view.map();
  const identities = IdentityTable.of(
    0,
    await metadata.queryRoot('ListIdentities', { kind: 'account' }),
  );
  const root = clusterRootPrincipal(settings.clusterId);
  return {
    accounts: accountDirectory({ identities: () => identities }, root),
    rootAccountId: root.accountId,
  };
}

/** Audits buckets, in the order of their names. It reads settings and counters, no objects. */
export async function* auditBuckets(
  access: AuditAccess,
  baseline: Baseline,
  chosen: Iterable<BucketRecord> = access.view.buckets(),
  reachLengthMax = REACH_LENGTH_MAX.response,
): AsyncGenerator<AuditedBucket> {
  const { metadata, view, clock, signal } = access;
  const { accounts } = await readAccounts(access);
  const identities =
    access.identities?.() ?? IdentityTable.of(0, await metadata.queryRoot('ListIdentities', {}));
  const task = schedulerOf(clock).background('operator', signal);
  const reach = new BucketReach(identities, accounts, task);
  const keyring = new Keyring(access);
  const targets = new TargetRegistry(access);
  const durability = await durabilityOf(access);
  const buckets = [...chosen].sort((a, b) => (a.name < b.name ? -1 : 1));
  const counts = countEach(buckets.map(({ owner }) => owner));
  const accountShare = Math.min(REACH_LENGTH_MAX.account, reachLengthMax / counts.size);
  while (buckets.length > 0) {
    const some = buckets.splice(0, BUCKETS_PER_STEP);
    const usages = await readUsage(access, some, clock.wallMs());
    for (const [index, bucket] of some.entries()) {
      const { bytes, versions, weekBytes, isExact, kept } = required(usages[index], 'usage');
      const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? bucket.owner;
      const logging = bucketConfiguration(bucket, 'logging');
      const share = Math.min(
        REACH_LENGTH_MAX.bucket,
        accountShare / (counts.get(bucket.owner) ?? 1),
      );
      const { grants, ...listed } = await reach.of(bucket, share);
      const kmsKey = await kmsKeyOf(bucket, accountId, keyring);
      const facts = await task.run((): BucketFacts => ({
        name: bucket.name,
        accountId,
        settings: {
          ...settingsOf(bucket, accounts),
          recoveryWindow: windowDaysOf(bucket, view.documents()) > 0,
        },
        publicBy: reach.publicBy(bucket),
        ...listed,
        durability,
        usage: { bytes, versions, weekBytes, isExact, kept },
        quota: bucketConfiguration(bucket, 'quota'),
        inventories: inventoriesOf(bucket)
          .filter(({ isEnabled }) => isEnabled)
          .map((each) => ({ id: each.id, ...lastRunOf(each), stamp: undefined })),
        kmsKey,
        logTarget: logging && {
          name: logging.bucket,
          exists: view.knownBucket(logging.bucket)?.owner === bucket.owner,
        },
        missingTargets: notificationTargetsOf(notificationOf(bucket)).filter(
          (name) => targets.find(name, accountId) === null,
        ),
      }));
      // Audit all grants: `facts` has only a truncated list, which could omit a dangerous one.
      const findings = await task.run(() => findingsOf({ ...facts, reach: grants }, baseline));
      yield { ...facts, findings };
    }
  }
}

/** True if the last bucket audit report is from an earlier day, or is dated in the future. */
export function isAuditDue(writtenMs: number, nowMs: number, dayMs: number): boolean {
  return (
    Math.floor(nowMs / dayMs) > Math.floor(writtenMs / dayMs) || isFutureDated(writtenMs, nowMs)
  );
}

/** Writes the report of the day, unless it exists: one line of JSON for each bucket. */
export async function writeDueAudit(
  schedules: Documents<AuditSchedule>,
  { context, count }: ReportContext,
  signal: AbortSignal,
): Promise<void> {
  const schedule = schedules.all().get(AUDIT_SCHEDULE_NAME);
  const [nowMs, dayMs] = [context.clock.wallMs(), dayMsOf(context.view.map().settings)];
  if (schedule === undefined || !isAuditDue(schedule.writtenMs, nowMs, dayMs)) return;
  const lines: string[] = [];
  let [part, length] = [0, 0];
  const deliver = (): Promise<void> => {
    [part, length] = [part + 1, 0];
    const day = new Date(nowMs).toISOString().slice(0, 10);
    const key = `bucket-audit/${context.region}/${day}/part-${part}.jsonl`;
    const content = Buffer.from(lines.splice(0).join(''));
    return deliverToChosen(schedule.bucket, key, content, context, signal);
  };
  const { view } = context;
  const access = { ...context, signal, identities: () => view.identities() };
  const audit = auditBuckets(access, schedule.baseline, view.buckets(), REACH_LENGTH_MAX.report);
  try {
    for await (const bucket of audit) {
      if (lines.length === BUCKETS_PER_FILE || length >= FILE_LENGTH_MAX) await deliver();
      const line = `${JSON.stringify(bucket)}\n`;
      lines.push(line);
      length += line.length;
    }
    await deliver();
  } catch (error) {
    count('bucket-audit', 'failed');
    throw error;
  }
  count('bucket-audit', 'delivered');
  await schedules.update(AUDIT_SCHEDULE_NAME, (current) =>
    isDeepStrictEqual(current, schedule) ? { ...schedule, writtenMs: nowMs } : current,
  );
}

function settingsOf(
  bucket: BucketRecord,
  accounts: AccountDirectory,
): Omit<BucketFacts['settings'], 'recoveryWindow'> {
  const anyEnabled = (rules: readonly { readonly isEnabled: boolean }[] = []): boolean =>
    rules.some(({ isEnabled }) => isEnabled);
  return {
    versioning: bucket.versioning,
    objectLock:
      objectLockOf(bucket) === null ? 'off' : (defaultRetentionOf(bucket)?.mode ?? 'enabled'),
    encryption: bucketConfiguration(bucket, 'encryption')?.mode ?? 'default',
    outagePolicy: outagePolicyOf(bucket),
    replication: anyEnabled(replicationOf(bucket)?.rules),
    lifecycle: anyEnabled(lifecycleOf(bucket)?.rules),
    logging: bucketConfiguration(bucket, 'logging') !== null,
    inventory: anyEnabled(inventoriesOf(bucket)),
    quota: bucketConfiguration(bucket, 'quota') !== null,
    acls: ownershipOf(bucket) !== 'BucketOwnerEnforced',
    blockPublicAccess: Object.values(publicAccessBlockOf(bucket, accounts)).every(Boolean),
  };
}

async function kmsKeyOf(
  bucket: BucketRecord,
  accountId: string,
  keyring: Keyring,
): Promise<BucketFacts['kmsKey']> {
  const name = encryptionOf(bucket).keyId;
  // Skip managed keys: they are created on first use, so a missing one is not a problem.
  if (name === undefined || name.includes('alias/aws/')) return null;
  try {
    const { keyId, state } = await keyring.resolve(accountId, name);
    return { keyId, state };
  } catch (error) {
    if (!hasCode(error, 'KMS_KEY_NOT_FOUND')) throw error;
    return { keyId: name, state: 'NotFound' };
  }
}

/** The durability of the weakest placement group. Any bucket may have data in it. */
async function durabilityOf({ metadata, view }: AuditAccess): Promise<BucketFacts['durability']> {
  const map = view.map();
  const groups = [...map.groups.values()].filter(({ zone, interim }) =>
    interim === undefined ? zone === undefined : interim !== 'emptied',
  );
  const losses = weakestLosses(survivalClasses(map, groups).map(({ survival }) => survival.losses));
  const repairs = await Promise.all(
    indexGroupsOf(map).map((group) => metadata.queryIndex(group, 'CountOutbox', {})),
  );
  const blobsInRepair = repairs.reduce((sum, { repairEntries }) => sum + repairEntries, 0);
  const { k, m } = map.settings.erasureProfile;
  return {
    profile: `${k}+${m}`,
    survives: describeLosses(losses),
    survivesZone: losses.length > 1 && blobsInRepair === 0,
    blobsInRepair,
  };
}
