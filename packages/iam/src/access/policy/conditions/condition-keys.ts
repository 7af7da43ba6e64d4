import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { lookUp, normalizedIp } from '@azimuth/common';
import { identityName, PERIOD_DAYS_MAX } from '@azimuth/records';
import type { VersionHead, VersionLock } from '@azimuth/records';
import {
  activeEventHold,
  COPY_SOURCE_HEADER,
  copySourceNames,
  DAY_MS,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  isHeld,
  LOCK_UNTIL,
  parseCopySource,
  periodMsOf,
  periodsIn,
  retainUntilMs,
} from '@azimuth/s3-protocol';

import { IMPLIED_KEY } from '../../authorize';
import type { AccessRequest, Conditions } from '../../authorize';
import { oidcProviderArn, parseIamArn } from '../../principals/arn';
import { subjectOf } from '../../principals/lineage';
import type { VariableSource } from '../policy-pattern';
import { OBJECT_TAG } from './condition';

export interface ConditionSources {
  readonly request: AccessRequest;
  readonly roleArn: string | null;
  readonly region: string;
  /** Account id of the bucket's owner. Null for actions without a bucket. */
  readonly resourceAccountId: string | null;
  /** The version that the action applies to, when a policy needs its tags. */
  readonly object: VersionHead | null;
  /** The IAM records, to look up the user, role, policy or provider that an action targets. */
  readonly identities?: IdentitySnapshot;
}

type Read = (sources: ConditionSources) => string | null | undefined;

const PRINCIPAL_TYPES = {
  anonymous: 'Anonymous',
  root: 'Account',
  user: 'User',
  'assumed-role': 'AssumedRole',
} as const;

/** Condition keys about the caller and the connection. */
const GLOBAL_KEYS: readonly (readonly [string, Read])[] = [
  ['aws:SourceIp', ({ request }) => normalizedIp(request.facts.sourceIp) || null],
  ['aws:SecureTransport', ({ request }) => String(request.facts.isSecure)],
  ['aws:CurrentTime', ({ request }) => new Date(request.facts.nowMs).toISOString()],
  ['aws:EpochTime', ({ request }) => String(Math.floor(request.facts.nowMs / 1000))],
  ['aws:UserAgent', ({ request }) => request.facts.headers.get('user-agent')],
  ['aws:Referer', ({ request }) => request.facts.headers.get('referer')],
  ['aws:PrincipalArn', ({ request, roleArn }) => roleArn ?? named(request)?.arn],
  ['aws:PrincipalAccount', ({ request }) => named(request)?.accountId],
  ['aws:PrincipalType', ({ request }) => PRINCIPAL_TYPES[request.principal.kind]],
  ['aws:username', ({ request }) => request.principal.userName],
  ['aws:userid', ({ request }) => request.principal.userId],
  ['aws:TokenIssueTime', ({ request }) => issueTime(request)],
  ['aws:SourceIdentity', ({ request }) => request.principal.session?.claims['sts:SourceIdentity']],
  ['aws:FederatedProvider', ({ request }) => federatedProvider(request)],
  // Azimuth has no MFA. AWS sets this key only for temporary credentials.
  ['aws:MultiFactorAuthPresent', ({ request }) => request.principal.session && 'false'],
  ['aws:RequestedRegion', ({ region }) => region],
  ['aws:ViaAWSService', () => 'false'],
  ['aws:PrincipalIsAWSService', ({ request }) => String(request.principal.service !== undefined)],
  ['aws:PrincipalServiceName', ({ request }) => request.principal.service],
  ['aws:ResourceAccount', ({ resourceAccountId }) => resourceAccountId],
  ['s3:ResourceAccount', ({ resourceAccountId }) => resourceAccountId],
  ['s3:TlsVersion', ({ request }) => request.facts.tlsVersion],
  ['s3:authType', ({ request }) => request.facts.signature?.type],
  ['s3:signatureversion', ({ request }) => request.facts.signature?.version],
  ['s3:signatureAge', ({ request }) => signatureAge(request)],
  ['s3:x-amz-content-sha256', ({ request }) => request.facts.signature?.contentSha256],
];

/** The allowlist of policy condition keys that are read directly from a request header. */
const HEADER_KEYS: Readonly<Record<string, string>> = {
  's3:x-amz-acl': 'x-amz-acl',
  's3:x-amz-grant-full-control': 'x-amz-grant-full-control',
  's3:x-amz-grant-read': 'x-amz-grant-read',
  's3:x-amz-grant-read-acp': 'x-amz-grant-read-acp',
  's3:x-amz-grant-write': 'x-amz-grant-write',
  's3:x-amz-grant-write-acp': 'x-amz-grant-write-acp',
  's3:x-amz-metadata-directive': 'x-amz-metadata-directive',
  's3:x-amz-object-ownership': 'x-amz-object-ownership',
  's3:x-amz-server-side-encryption': 'x-amz-server-side-encryption',
  's3:x-amz-server-side-encryption-aws-kms-key-id': 'x-amz-server-side-encryption-aws-kms-key-id',
  's3:x-amz-server-side-encryption-customer-algorithm':
    'x-amz-server-side-encryption-customer-algorithm',
  's3:x-amz-storage-class': 'x-amz-storage-class',
  's3:x-amz-website-redirect-location': 'x-amz-website-redirect-location',
  's3:object-lock-mode': 'x-amz-object-lock-mode',
  's3:object-lock-event-hold': EVENT_HOLD,
  's3:object-lock-legal-hold': 'x-amz-object-lock-legal-hold',
  's3:if-match': 'if-match',
};

const LIST_ACTIONS: ReadonlySet<string> = new Set([
  's3:ListBucket',
  's3:ListBucketVersions',
  's3:ListBucketMultipartUploads',
]);

/** How to read each IAM condition key that describes the request (P-11 in docs/s3-rules.md). */
const REQUEST_KEYS: readonly (readonly [string, Read])[] = [
  ['s3:prefix', ({ request }) => prefixOf(request)],
  ['s3:delimiter', ({ request }) => listed(request, 'delimiter')],
  ['s3:max-keys', ({ request }) => listed(request, 'max-keys')],
  ['s3:if-none-match', ({ request }) => ifNoneMatchOf(request)],
  [IMPLIED_KEY, ({ request }) => String(request.target.isNew === true)],
  ['iam:PermissionsBoundary', currentBoundary],
  // Starting a multipart upload or uploading a part creates no object yet. Those operations also
  // need `s3:PutObject`, so they override the next key with `false`.
  [
    's3:ObjectCreationOperation',
    ({ request }) => (request.action === 's3:PutObject' ? 'true' : null),
  ],
  ['s3:VersionId', ({ request }) => request.target.versionId],
  [
    's3:LocationConstraint',
    ({ request, region }) =>
      request.action === 's3:CreateBucket' && hasBody(request) ? region : null,
  ],
  ['s3:object-lock-retain-until-date', ({ request }) => retainUntil(request)],
  ['s3:object-lock-event-hold-duration-days', ({ request }) => holdDays(request)?.toString()],
  ['s3:object-lock-remaining-retention-days', ({ request }) => remainingDays(request)],
];

const READERS: ReadonlyMap<string, Read> = new Map(
  [
    ...GLOBAL_KEYS,
    ...REQUEST_KEYS,
    ...Object.entries(HEADER_KEYS).map(([key, header]): readonly [string, Read] => [
      key,
      ({ request }) => request.facts.headers.get(header),
    ]),
  ].map(([key, read]) => [key.toLowerCase(), read]),
);

const PRINCIPAL_TAG = 'aws:principaltag/';
const COPY_SOURCE = 's3:x-amz-copy-source';
const RESOURCE_TAG = /^(?:aws|iam):resourcetag\//;
/** Actions for which `iam:PermissionsBoundary` is the target's current boundary, as on AWS. */
const BOUNDED_ACTION =
  /^iam:(?:(?:Put|Delete|Attach|Detach)(?:User|Role)Policy|(?:Get|Delete)Role|Update\w*Role\w*)$/;

/** True for a lower-case condition key that is evaluated for all operations, not just some. */
export function isRequestKey(key: string): boolean {
  return (
    READERS.has(key) ||
    key === COPY_SOURCE ||
    key.startsWith(OBJECT_TAG) ||
    key.startsWith(PRINCIPAL_TAG)
  );
}

/** Returns the values of a condition key, by lower-case name. They are read only when needed. */
export function conditionContext(sources: ConditionSources): VariableSource {
  return (key) => {
    // Prefer a value that the S3 operation supplied to one derived from the request headers.
    const given = valuesOf(sources.request.conditions, key);
    if (given !== undefined) return given;
    if (key === COPY_SOURCE) return copySources(sources.request);
    if (key.startsWith(OBJECT_TAG)) {
      return valuesOfTag(sources.object?.tags, key.slice(OBJECT_TAG.length));
    }
    if (key.startsWith(PRINCIPAL_TAG)) {
      return valuesOfTag(sources.request.principal.tags, key.slice(PRINCIPAL_TAG.length));
    }
    const read = READERS.get(key);
    if (read !== undefined) {
      const value = read(sources);
      return value == null ? undefined : [value];
    }
    if (RESOURCE_TAG.test(key))
      return valuesOfTag(targetEntity(sources)?.tags, key.replace(RESOURCE_TAG, ''));
    return claimed(sources, key);
  };
}

function valuesOf(
  conditions: AccessRequest['conditions'],
  key: string,
): readonly string[] | undefined {
  if (conditions === undefined) return undefined;
  for (const name of Object.keys(conditions)) {
    if (name.toLowerCase() === key) return lookUp(conditions, name);
  }
  return undefined;
}

function valuesOfTag(
  tags: Readonly<Record<string, string>> | null | undefined,
  key: string,
): readonly string[] | undefined {
  const values = Object.entries(tags ?? {})
    .filter(([name]) => name.toLowerCase() === key)
    .map(([, value]) => value);
  return values.length === 0 ? undefined : values;
}

/** Returns the caller's OpenID token claim named `key`. No claim can pose as `aws:*` or `s3:*`. */
function claimed({ request }: ConditionSources, key: string): readonly string[] | undefined {
  const claims = request.principal.session?.claims;
  if (claims === undefined || key.startsWith('aws:') || key.startsWith('s3:')) return undefined;
  const found = Object.entries(claims).find(([name]) => name.toLowerCase() === key);
  return found === undefined ? undefined : [found[1]];
}

function targetEntity({ request, identities }: ConditionSources) {
  const arn = parseIamArn(request.target.arn ?? '');
  const kind = (['user', 'role', 'policy', 'oidc-provider'] as const).find(
    (each) => each === arn?.type,
  );
  if (arn === null || kind === undefined) return null;
  const name = kind === 'oidc-provider' ? arn.path.slice(1) + arn.name : arn.name;
  return identities?.get(kind, identityName(arn.accountId, name)) ?? null;
}

function currentBoundary(sources: ConditionSources): string | null {
  const entity = BOUNDED_ACTION.test(sources.request.action) ? targetEntity(sources) : null;
  return entity !== null && 'permissionsBoundaryArn' in entity
    ? entity.permissionsBoundaryArn
    : null;
}

function federatedProvider({ principal: { accountId, session } }: AccessRequest): string | null {
  const url = subjectOf(session?.claims)?.[0].replace(/:sub$/, '');
  return url === undefined ? null : oidcProviderArn({ accountId, url });
}

function copySources({ facts }: AccessRequest): readonly string[] | undefined {
  if (!facts.headers.has(COPY_SOURCE_HEADER)) return undefined;
  const { bucket, key } = parseCopySource(facts.headers);
  return copySourceNames(bucket, key);
}

function named({ principal }: AccessRequest): AccessRequest['principal'] | null {
  return principal.kind === 'anonymous' ? null : principal;
}

function issueTime({ principal }: AccessRequest): string | null {
  return principal.session === null ? null : new Date(principal.session.issuedMs).toISOString();
}

function signatureAge({ facts }: AccessRequest): string | null {
  return facts.signature === null ? null : String(Math.max(0, facts.signature.ageMs));
}

/** The `s3:if-none-match` value. In a write only `*` counts, since only it prevents overwrites. */
function ifNoneMatchOf({ action, facts }: AccessRequest): string | null {
  const value = facts.headers.get('if-none-match') ?? '';
  return value === '*' || (value !== '' && action !== 's3:PutObject') ? value : null;
}

function isList({ action }: AccessRequest): boolean {
  return LIST_ACTIONS.has(action);
}

/** The `s3:prefix` condition value; null for an action that takes no prefix. */
function prefixOf(request: AccessRequest): string | null {
  const hasPrefix = isList(request) || request.action === 's3:ListenBucketNotification';
  return hasPrefix ? (request.facts.query.get('prefix') ?? '') : null;
}

function listed(request: AccessRequest, parameter: string): string | undefined {
  return isList(request) ? request.facts.query.get(parameter) : undefined;
}

function hasBody({ facts }: AccessRequest): boolean {
  const length = facts.headers.get('content-length');
  return length !== undefined ? length !== '0' : facts.headers.has('transfer-encoding');
}

/** Returns the values of the `s3:object-lock-*` policy condition keys for `lock` (O-20). */
export function lockConditions(lock: VersionLock, nowMs: number): Conditions {
  const conditions: Record<string, readonly string[]> = {};
  if (lock.legalHold !== undefined)
    conditions['s3:object-lock-legal-hold'] = [isHeld(lock) ? 'ON' : 'OFF'];
  if (lock.retention === undefined) return conditions;
  const [hold, untilMs] = [activeEventHold(lock.retention), retainUntilMs(lock.retention, nowMs)];
  conditions['s3:object-lock-mode'] = [lock.retention.mode];
  if (lock.retention.eventHold !== undefined)
    conditions['s3:object-lock-event-hold'] = [hold ? 'ON' : 'OFF'];
  if (hold !== undefined)
    conditions['s3:object-lock-event-hold-duration-days'] = [String(periodMsOf(hold) / DAY_MS)];
  conditions['s3:object-lock-retain-until-date'] = [new Date(untilMs).toISOString()];
  conditions['s3:object-lock-remaining-retention-days'] = [daysUntil(untilMs, nowMs)];
  return conditions;
}

function daysUntil(untilMs: number, nowMs: number): string {
  return String(Math.ceil((untilMs - nowMs) / DAY_MS));
}

/**
 * How many days the request wants a version to stay locked after its event hold (a lock that lasts
 * until a client releases it) ends. Undefined if absent or invalid.
 */
function holdDays({ facts }: AccessRequest): number | undefined {
  const [period] = periodsIn((unit) => facts.headers.get(EVENT_HOLD_PERIOD[unit]));
  const days = period === undefined ? NaN : periodMsOf(period) / DAY_MS;
  return days >= 1 && days <= PERIOD_DAYS_MAX ? days : undefined;
}

/**
 * The retain-until date that policy conditions see. A request may ask for an event hold, which
 * locks a version until it is released and for N days after. The date is then at least N days from
 * now, or a large N would evade a policy's limit on retention (O-33).
 */
function retainUntil(request: AccessRequest): string | undefined {
  const { headers, nowMs } = request.facts;
  const [date, days] = [headers.get(LOCK_UNTIL), holdDays(request)];
  if (days === undefined || Date.parse(date ?? '') >= nowMs + days * DAY_MS) return date;
  return new Date(nowMs + days * DAY_MS).toISOString();
}

function remainingDays(request: AccessRequest): string | null {
  const untilMs = Date.parse(retainUntil(request) ?? '');
  return Number.isNaN(untilMs) ? null : daysUntil(untilMs, request.facts.nowMs);
}
