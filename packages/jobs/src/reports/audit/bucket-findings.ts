/** Audits a bucket's settings against best practice and the operator's required values. Pure. */
import { lookUp } from '@azimuth/common';
import { sumAmounts } from '@azimuth/records';
import type { Amount, MeteredUsage } from '@azimuth/records';
import { exceedsQuota, metadataLoadOf, SSE_ALGORITHMS } from '@azimuth/s3-protocol';
import type { Quota } from '@azimuth/s3-protocol';
import * as z from 'zod';

import type { InventoryRun } from '../inventory/inventory-schedule';
import { EVERYBODY } from './reach';
import type { Reach } from './reach';

/** The severities of findings, worst first. */
export const SEVERITIES = ['critical', 'high', 'medium', 'low'] as const;

const settingsSchema = z.strictObject({
  versioning: z.enum(['enabled', 'suspended', 'unversioned']),
  /** The Object Lock state. GOVERNANCE and COMPLIANCE mean a default retention in that mode. */
  objectLock: z.enum(['off', 'enabled', 'GOVERNANCE', 'COMPLIANCE']),
  /** The bucket's encryption. `default` defers to the gateways' `encryptByDefault` setting. */
  encryption: z.enum(['default', 'SSE-S3', 'SSE-KMS', 'DSSE-KMS']),
  outagePolicy: z.enum(['strict', 'reduced']),
  replication: z.boolean(),
  lifecycle: z.boolean(),
  logging: z.boolean(),
  inventory: z.boolean(),
  quota: z.boolean(),
  recoveryWindow: z.boolean(),
  acls: z.boolean(),
  blockPublicAccess: z.boolean(),
});
type Settings = Readonly<z.infer<typeof settingsSchema>>;

export interface BucketFacts {
  readonly name: string;
  readonly accountId: string;
  readonly settings: Settings;
  readonly publicBy: 'policy' | 'ACL' | null;
  readonly reach: readonly Reach[];
  /** True when more principals may reach the bucket than `reach` lists. */
  readonly isReachTruncated: boolean;
  readonly durability: {
    readonly profile: string;
    readonly survives: string;
    readonly survivesZone: boolean;
    readonly blobsInRepair: number;
  };
  readonly usage: Omit<MeteredUsage, 'reserved' | 'isCounting'>;
  readonly quota: Quota | null;
  readonly inventories: readonly (Pick<InventoryRun, 'written' | 'failure'> & {
    readonly id: string;
  })[];
  /** The KMS key of the default encryption. */
  readonly kmsKey: { readonly keyId: string; readonly state: string } | null;
  readonly logTarget: { readonly name: string; readonly exists: boolean } | null;
  readonly missingTargets: readonly string[];
}

export interface BucketFinding {
  readonly check: string;
  readonly severity: (typeof SEVERITIES)[number];
  readonly problem: string;
  /** The command that fixes the finding. Capitalized words and `file://` paths are placeholders. */
  readonly mend: string;
}

const api = (command: string, bucket: string, more = ''): string =>
  `aws s3api ${command} --bucket ${bucket} ${more}`.trim();

/** For each audited bucket setting, builds the shell command that sets it to `wanted`. */
const FIXES: {
  readonly [Name in keyof Settings]: (bucket: string, wanted: Settings[Name]) => string;
} = {
  versioning: (bucket, wanted) =>
    api(
      'put-bucket-versioning',
      bucket,
      `--versioning-configuration Status=${wanted === 'enabled' ? 'Enabled' : 'Suspended'}`,
    ),
  objectLock: (bucket, wanted) =>
    api(
      'put-object-lock-configuration',
      bucket,
      `--object-lock-configuration 'ObjectLockEnabled=Enabled${wanted === 'off' || wanted === 'enabled' ? '' : `,Rule={DefaultRetention={Mode=${wanted},Days=DAYS}}`}'`,
    ),
  encryption: (bucket, wanted) =>
    wanted === 'default'
      ? api('delete-bucket-encryption', bucket)
      : api(
          'put-bucket-encryption',
          bucket,
          `--server-side-encryption-configuration 'Rules=[{ApplyServerSideEncryptionByDefault={SSEAlgorithm=${SSE_ALGORITHMS[wanted]}}}]'`,
        ),
  outagePolicy: (bucket, wanted) => `azimuth bucket outage-policy ${bucket} ${wanted}`,
  replication: (bucket, isOn) =>
    isOn
      ? api('put-bucket-replication', bucket, '--replication-configuration file://replication.json')
      : api('delete-bucket-replication', bucket),
  lifecycle: (bucket, isOn) =>
    isOn
      ? api(
          'put-bucket-lifecycle-configuration',
          bucket,
          '--lifecycle-configuration file://lifecycle.json',
        )
      : api('delete-bucket-lifecycle', bucket),
  logging: (bucket, isOn) =>
    api(
      'put-bucket-logging',
      bucket,
      `--bucket-logging-status '${isOn ? `LoggingEnabled={TargetBucket=LOGS,TargetPrefix=${bucket}/}` : '{}'}'`,
    ),
  inventory: (bucket, isOn) =>
    isOn
      ? api(
          'put-bucket-inventory-configuration',
          bucket,
          '--id ID --inventory-configuration file://inventory.json',
        )
      : api('delete-bucket-inventory-configuration', bucket, '--id ID'),
  quota: (bucket, isOn) =>
    isOn
      ? `azimuth bucket quota set ${bucket} --size SIZE`
      : `azimuth bucket quota remove ${bucket}`,
  recoveryWindow: (bucket, isOn) =>
    `azimuth bucket recovery-window set ${bucket} --days ${isOn ? 'DAYS' : '0'}`,
  acls: (bucket, isOn) =>
    api(
      'put-bucket-ownership-controls',
      bucket,
      `--ownership-controls 'Rules=[{ObjectOwnership=BucketOwner${isOn ? 'Preferred' : 'Enforced'}}]'`,
    ),
  blockPublicAccess: (bucket, isOn) =>
    api(
      'put-public-access-block',
      bucket,
      `--public-access-block-configuration ${['BlockPublicAcls', 'IgnorePublicAcls', 'BlockPublicPolicy', 'RestrictPublicBuckets'].map((name) => `${name}=${String(isOn)}`).join(',')}`,
    ),
};

/** How an audit finding describes each value of a bucket setting, after the words "it has". */
const PHRASES: {
  readonly [Name in keyof Settings]: Readonly<Record<`${Settings[Name]}`, string>>;
} = {
  versioning: {
    enabled: 'versioning',
    suspended: 'suspended versioning',
    unversioned: 'no versioning',
  },
  objectLock: {
    off: 'no Object Lock',
    enabled: 'Object Lock',
    GOVERNANCE: 'a default retention in GOVERNANCE mode',
    COMPLIANCE: 'a default retention in COMPLIANCE mode',
  },
  encryption: {
    default: 'no encryption setting of its own',
    'SSE-S3': 'SSE-S3',
    'SSE-KMS': 'SSE-KMS',
    'DSSE-KMS': 'DSSE-KMS',
  },
  outagePolicy: { strict: 'the strict outage policy', reduced: 'the reduced outage policy' },
  replication: { true: 'replication', false: 'no replication' },
  lifecycle: { true: 'lifecycle rules', false: 'no lifecycle rules' },
  logging: { true: 'access logs', false: 'no access logs' },
  inventory: { true: 'an inventory', false: 'no inventory' },
  quota: { true: 'a quota', false: 'no quota' },
  recoveryWindow: { true: 'a recovery window', false: 'no recovery window' },
  acls: { true: 'ACLs turned on', false: 'ACLs turned off' },
  blockPublicAccess: {
    true: 'a full block of public access',
    false: 'no full block of public access',
  },
};

const phraseOf = (setting: keyof Settings, value: string | boolean): string =>
  lookUp<string>(PHRASES[setting], String(value)) ?? String(value);

type Verdict = readonly [severity: BucketFinding['severity'], problem: string, fix: string];

const CHECKS: Readonly<
  Record<string, (facts: BucketFacts, trusted: readonly string[] | undefined) => Verdict | false>
> = {
  public: ({ name, publicBy, reach }) => {
    const mayChange = reach.some(
      ({ who, rights }) =>
        who === EVERYBODY && rights.some((right) => right !== 'list' && right !== 'read'),
    );
    return (
      publicBy !== null && [
        mayChange ? 'critical' : 'high',
        `its ${publicBy} lets everybody ${mayChange ? 'change' : 'reach'} it`,
        FIXES.blockPublicAccess(name, true),
      ]
    );
  },
  'other-account': ({ name, accountId, reach }, trusted) => {
    const other = reach.find(
      (each) => ![undefined, accountId, ...(trusted ?? [])].includes(each.accountId),
    );
    return (
      other !== undefined && [
        trusted === undefined ? 'medium' : 'high',
        `${other.who} may reach it (${other.why})`,
        other.why.startsWith('bucket ACL')
          ? api('put-bucket-acl', name, '--acl private')
          : api('put-bucket-policy', name, '--policy file://policy.json'),
      ]
    );
  },
  'reach-truncated': ({ name, isReachTruncated }) =>
    isReachTruncated && [
      'medium',
      'more principals may reach it than this audit can list',
      `azimuth audit buckets ${name}`,
    ],
  'kms-key': ({ name, kmsKey }) => {
    if (kmsKey === null || kmsKey.state === 'Enabled') return false;
    const { keyId, state } = kmsKey;
    const enable = `aws kms enable-key --key-id ${keyId}`;
    const fixes: Record<string, string> = {
      Disabled: enable,
      PendingDeletion: `aws kms cancel-key-deletion --key-id ${keyId} && ${enable}`,
    };
    return [
      'critical',
      `the state of its KMS key is ${state}`,
      lookUp(fixes, state) ?? FIXES.encryption(name, 'SSE-KMS'),
    ];
  },
  durability: ({ durability }) =>
    !durability.survivesZone && [
      'high',
      'it may not survive the loss of a zone now',
      'azimuth status',
    ],
  'notification-target': ({ accountId, missingTargets: [target] }) =>
    target !== undefined && [
      'high',
      `its events wait for the missing target ${target}`,
      `azimuth bucket notification target set ${target} --url URL --account ${accountId}`,
    ],
  'log-target': ({ name, logTarget }) =>
    logTarget?.exists === false && [
      'medium',
      `its access logs are lost, because its account has no bucket ${logTarget.name}`,
      FIXES.logging(name, true),
    ],
  'inventory-failed': ({ name, inventories }) => {
    const { id, failure } = inventories.find((each) => each.failure !== undefined) ?? {};
    return (
      failure !== undefined && [
        'medium',
        `its inventory ${id} failed: ${failure.reason}`,
        `azimuth bucket inventory run ${name} ${id}`,
      ]
    );
  },
  'quota-nearly-used': ({ name, quota, usage }) =>
    quota !== null &&
    (isNearlyUsed(quota, sumAmounts([usage, usage.kept])) ||
      metadataLoadOf(quota, usage) > 0.9) && [
      'medium',
      'it uses more than 90 % of its quota',
      FIXES.quota(name, true),
    ],
  'logs-to-itself': ({ name, logTarget }) =>
    logTarget?.name === name && ['low', 'it keeps its own access logs', FIXES.logging(name, true)],
};

function isNearlyUsed(quota: Quota, used: Amount): boolean {
  return exceedsQuota(quota, used, { bytes: used.bytes / 9, versions: used.versions / 9 });
}

/** Recommended bucket settings. The audit expects them unless the operator requires others. */
const ADVISED: Partial<Settings> = {
  versioning: 'enabled',
  recoveryWindow: true,
  blockPublicAccess: true,
  acls: false,
};

/** The settings that the audit expects of buckets, by name pattern. Later rules win. */
export const baselineSchema = z.strictObject({
  rules: z
    .array(
      settingsSchema.partial().extend({
        /** A bucket name pattern with at most one `*`. */
        buckets: z
          .string()
          .regex(/^[a-z0-9.-]*\*?[a-z0-9.-]*$/)
          .max(64),
        trustedAccounts: z.array(z.string().regex(/^\d{12}$/)).optional(),
        accept: z.array(z.enum(Object.keys({ ...CHECKS, ...FIXES }))).optional(),
      }),
    )
    .max(1_000),
});
export type Baseline = Readonly<z.infer<typeof baselineSchema>>;

/** Checks a bucket against good practice and the baseline. Returns the findings, worst first. */
export function findingsOf(facts: BucketFacts, { rules }: Baseline): readonly BucketFinding[] {
  const { name, settings } = facts;
  const wanted = rules
    .filter(({ buckets }) =>
      new RegExp(`^${buckets.replaceAll('.', '\\.').replace('*', '.*')}$`).test(name),
    )
    .reduce((all, rule) => ({ ...all, ...rule }), { buckets: name });
  const driftOf = (setting: keyof Settings): Verdict | false => {
    const [actual, value] = [settings[setting], wanted[setting] ?? ADVISED[setting]];
    if (
      value === undefined ||
      value === actual ||
      (setting === 'objectLock' && value === 'enabled' && actual !== 'off')
    )
      return false;
    const [severity, reason] =
      setting in wanted
        ? ['high' as const, 'the baseline requires']
        : ['low' as const, 'good practice is to have'];
    return [
      severity,
      `it has ${phraseOf(setting, actual)}, but ${reason} ${phraseOf(setting, value)}`,
      FIXES[setting](name, value as never),
    ];
  };
  return [
    ...Object.entries(CHECKS).map(
      ([check, judge]) => [check, judge(facts, wanted.trustedAccounts)] as const,
    ),
    ...settingsSchema.keyof().options.map((setting) => [setting, driftOf(setting)] as const),
  ]
    .flatMap(([check, verdict]) =>
      verdict === false || wanted.accept?.includes(check) === true
        ? []
        : [{ check, severity: verdict[0], problem: verdict[1], mend: verdict[2] }],
    )
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}
