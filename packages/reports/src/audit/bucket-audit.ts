import { isDeepStrictEqual } from 'node:util';

import { accountDirectory, clusterRootPrincipal } from '@azimuth/access';
import type { AccountDirectory } from '@azimuth/access';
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
} from '@azimuth/bucket-rules';
import { Documents, IdentityTable, indexGroupsOf, readUsage } from '@azimuth/clients';
import type { DocumentAccess } from '@azimuth/clients';
import { hasCode, required } from '@azimuth/common';
import { Keyring } from '@azimuth/encryption';
import { Targets } from '@azimuth/notifications';
import { describeLosses, survivalClasses, weakestLosses } from '@azimuth/placement';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';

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
export const AUDIT_SCHEDULE_NAME = 'daily';

export interface AuditedBucket extends BucketFacts {
  readonly findings: readonly BucketFinding[];
}

export interface AuditSchedule {
  readonly bucket: ChosenBucket;
  readonly baseline: Baseline;
  readonly writtenMs: number;
}

type AuditAccess = Pick<DeliveryContext, 'metadata' | 'view' | 'clock'>;

export function auditSchedules(access: DocumentAccess): Documents<AuditSchedule> {
  return new Documents(access, 'bucket-audit');
}

/** The identities without their secrets, also for processes that are not gateways. */
export async function readAccounts({ metadata, view }: Omit<AuditAccess, 'clock'>) {
  const { settings } = view.map();
  const identities = IdentityTable.of(0, await metadata.queryRoot('ListIdentities', {}));
  const root = clusterRootPrincipal(settings.clusterId);
  return {
    identities,
    accounts: accountDirectory({ identities: () => identities }, root),
    rootAccountId: root.accountId,
  };
}

/** Audits buckets, in the order of their names. It reads settings and counters, no objects. */
export async function* auditBuckets(
  access: AuditAccess,
  baseline: Baseline,
  chosen: Iterable<BucketRecord> = access.view.buckets(),
): AsyncGenerator<AuditedBucket> {
  const { view, clock } = access;
  const { identities, accounts } = await readAccounts(access);
  const reach = new BucketReach(identities, accounts);
  const keyring = new Keyring(access);
  const targets = new Targets(access);
  const durability = await durabilityOf(access);
  const buckets = [...chosen].sort((a, b) => (a.name < b.name ? -1 : 1));
  while (buckets.length > 0) {
    const some = buckets.splice(0, BUCKETS_PER_STEP);
    const usages = await readUsage(access, some, clock.wallMs());
    for (const [index, bucket] of some.entries()) {
      const { bytes, versions, weekBytes, isExact, kept } = required(usages[index], 'usage');
      const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? bucket.owner;
      const logging = bucketConfiguration(bucket, 'logging');
      const facts: BucketFacts = {
        name: bucket.name,
        accountId,
        settings: {
          ...settingsOf(bucket, accounts),
          recoveryWindow: windowDaysOf(bucket, view.documents()) > 0,
        },
        publicBy: reach.publicBy(bucket),
        reach: reach.of(bucket),
        durability,
        usage: { bytes, versions, weekBytes, isExact, kept },
        quota: bucketConfiguration(bucket, 'quota'),
        inventories: inventoriesOf(bucket)
          .filter(({ isEnabled }) => isEnabled)
          .map((each) => ({ id: each.id, ...lastRunOf(each), stamp: undefined })),
        kmsKey: await kmsKeyOf(bucket, accountId, keyring),
        logTarget: logging && {
          name: logging.bucket,
          exists: view.knownBucket(logging.bucket)?.owner === bucket.owner,
        },
        missingTargets: notificationTargetsOf(notificationOf(bucket)).filter(
          (name) => targets.find(name, accountId) === null,
        ),
      };
      yield { ...facts, findings: findingsOf(facts, baseline) };
    }
  }
}

/** True on a new day, and when the last report is from a clock that was ahead. */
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
  let part = 0;
  const deliver = (): Promise<void> => {
    part += 1;
    const day = new Date(nowMs).toISOString().slice(0, 10);
    const key = `bucket-audit/${context.region}/${day}/part-${part}.jsonl`;
    const content = Buffer.from(lines.splice(0).join(''));
    return deliverToChosen(schedule.bucket, key, content, context, signal);
  };
  try {
    for await (const bucket of auditBuckets(context, schedule.baseline)) {
      if (lines.length === BUCKETS_PER_FILE) await deliver();
      lines.push(`${JSON.stringify(bucket)}\n`);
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
  // The cluster creates its own keys at their first use.
  if (name === undefined || name.includes('alias/aws/')) return null;
  try {
    const { keyId, state } = await keyring.resolve(accountId, name);
    return { keyId, state };
  } catch (error) {
    if (!hasCode(error, 'KMS_KEY_NOT_FOUND')) throw error;
    return { keyId: name, state: 'NotFound' };
  }
}

/** All buckets share the placement groups, so the weakest group speaks for each bucket. */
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
