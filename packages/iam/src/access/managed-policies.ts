import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { identityName } from '@azimuth/records';
import type { PolicyRecord } from '@azimuth/records';

import { parseIamArn, policyArn } from './principals/arn';

/** Creation time of the built-in policies, because AWS shows a date for each policy. */
const BUILT_IN_CREATED_MS = Date.UTC(2015, 1, 6, 18, 40, 0);
const BUILT_IN_ACCOUNT = 'aws';

/**
 * The built-in managed policies. Most have their AWS names, because many scripts attach them. The
 * `Azimuth…Operator` ones take effect only in the account of the cluster's root credentials.
 */
const BUILT_IN: ReadonlyMap<string, PolicyRecord> = new Map(
  [
    builtIn('AdministratorAccess', 'Full access to everything.', [['*'], '*']),
    builtIn('AmazonS3FullAccess', 'Full access to all buckets.', [['s3:*'], '*']),
    builtIn('AmazonS3ReadOnlyAccess', 'Read access to all buckets.', [
      ['s3:Get*', 's3:List*', 's3:Describe*'],
      '*',
    ]),
    builtIn('AzimuthOperator', 'All admin operations.', [['admin:*'], '*']),
    builtIn('AzimuthReadOnlyOperator', 'The admin operations that change nothing.', [
      [
        'Get*',
        'List*',
        'Explain*',
        'Preview*',
        'AuditBuckets',
        'ReportRecovery',
        'TraceRequests',
        'VerifyCopies',
        'VerifyLockTrail',
      ].map((name) => `admin:${name}`),
      '*',
    ]),
    builtIn('IAMFullAccess', 'Full access to identities.', [['iam:*'], '*']),
    builtIn('IAMReadOnlyAccess', 'Read access to identities.', [
      ['iam:Get*', 'iam:List*', 'iam:Generate*', 'iam:Simulate*'],
      '*',
    ]),
  ].map((policy) => [policyArn(policy), policy]),
);

function builtIn(
  policyName: string,
  description: string,
  [Action, Resource]: readonly [readonly string[], string],
): PolicyRecord {
  const document = JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action, Resource }],
  });
  return {
    accountId: BUILT_IN_ACCOUNT,
    policyName,
    policyId: `ANPA${policyName.toUpperCase().padEnd(17, 'Z').slice(0, 17)}`,
    path: '/',
    description,
    createdMs: BUILT_IN_CREATED_MS,
    updatedMs: BUILT_IN_CREATED_MS,
    isDeclared: true,
    defaultVersionId: 'v1',
    versions: [{ versionId: 'v1', document, createdMs: BUILT_IN_CREATED_MS }],
    tags: {},
  };
}

export function builtInPolicies(): readonly PolicyRecord[] {
  return [...BUILT_IN.values()];
}

/** Finds a managed policy by its ARN, in an account or built in. Null when there is none. */
export function managedPolicy(snapshot: IdentitySnapshot, arn: string): PolicyRecord | null {
  const builtInPolicy = BUILT_IN.get(arn);
  if (builtInPolicy !== undefined) return builtInPolicy;
  const parsed = parseIamArn(arn);
  if (parsed?.type !== 'policy') return null;
  const policy = snapshot.get('policy', identityName(parsed.accountId, parsed.name));
  return policy !== null && policyArn(policy) === arn ? policy : null;
}

/** Returns the default version of a managed policy, or null when there is no such policy. */
export function managedPolicyDocument(snapshot: IdentitySnapshot, arn: string): string | null {
  const policy = managedPolicy(snapshot, arn);
  const version = policy?.versions.find(({ versionId }) => versionId === policy.defaultVersionId);
  return version?.document ?? null;
}
