import { IdentityTable } from '@azimuth/cluster-client';
import { systemClock } from '@azimuth/common';
import type { BucketRecord, IdentityEntry } from '@azimuth/records';

import { OWNER, signal, STRANGER } from '../../../objects/test/object-fixture';
import { auditBuckets } from '../../src/reports/audit/bucket-audit';
import type { AuditedBucket } from '../../src/reports/audit/bucket-audit';
import { openReports } from './report-fixture';

const { accountId } = STRANGER;
const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);

/** 10 policies with 60 Allows and 60 Denies each, on 10 groups that have all users. */
function multiplyingIdentities(users: number): IdentityTable {
  const Statement = names(60).flatMap(() =>
    ['Allow', 'Deny'].map((Effect) => ({ Effect, Action: 's3:*', Resource: '*' })),
  );
  const versions = [{ versionId: 'v1', document: JSON.stringify({ Statement }) }];
  const attachedPolicyArns = names(10).map((name) => `arn:aws:iam::${accountId}:policy/${name}`);
  const common = { accountId, path: '/', inlinePolicies: {}, attachedPolicyArns: [] };
  const entries = (kind: string, count: number, fields: object) =>
    names(count).map((name) => {
      const record = { ...common, [`${kind}Name`]: name, [`${kind}Id`]: name, ...fields };
      return { kind, name: `${accountId}/${name}`, record } as unknown as IdentityEntry;
    });
  return IdentityTable.of(0, [
    ...entries('policy', 10, { versions, defaultVersionId: 'v1' }),
    ...entries('group', 10, { attachedPolicyArns }),
    ...entries('user', users, { groups: names(10), permissionsBoundaryArn: null }),
  ]);
}

/** Audits buckets of the stranger. Each look at the clock takes 10 µs. */
async function audit(users: number, changes: readonly Partial<BucketRecord>[], lengthMax?: number) {
  const { store, bucket } = await openReports();
  let [nowMs, pauses] = [0, 0];
  const clock = {
    ...systemClock,
    wallMs: () => 0,
    monotonicMs: () => (nowMs += 0.01),
    schedule(_delayMs: number, resume: () => void) {
      pauses += 1;
      setImmediate(resume);
      return () => undefined;
    },
  };
  const access = {
    ...store.context,
    clock,
    signal,
    identities: () => multiplyingIdentities(users),
  };
  const chosen = changes.map((change) => ({ ...bucket(), owner: STRANGER.canonicalId, ...change }));
  const buckets: AuditedBucket[] = [];
  for await (const each of auditBuckets(access, { rules: [] }, chosen, lengthMax))
    buckets.push(each);
  return { buckets, pauses };
}

const checksOf = ({ findings }: AuditedBucket): string[] =>
  findings.map(({ severity, check }) => `${severity} ${check}`);

it('lists a policy once for each group and member, and pauses meanwhile', async () => {
  const { buckets, pauses } = await audit(20, [{}]);
  expect(buckets[0]!.reach).toHaveLength(1 + 10 * 10 * 20);
  expect(buckets[0]!.isReachTruncated).toBe(false);
  expect(pauses).toBeGreaterThan(0);
});

it('does no work for the policies of another account', async () => {
  const { pauses } = await audit(5_000, [{ owner: OWNER.canonicalId }]);
  expect(pauses).toBe(0);
});

it('truncates only the lists of the account that exceeds its share, and says so', async () => {
  const changes = [
    ...names(50).map((name) => ({ name })),
    { name: 'other', owner: OWNER.canonicalId },
  ];
  const { buckets } = await audit(1_000, changes, 200_000);
  expect(buckets.pop()).toMatchObject({ isReachTruncated: false, reach: [{ why: 'owner' }] });
  expect(JSON.stringify(buckets.map(({ reach }) => reach)).length).toBeLessThan(100_000);
  for (const bucket of buckets) expect(checksOf(bucket)).toContain('medium reach-truncated');
});

it('finds public and foreign access behind the end of a truncated list', async () => {
  const Statement = [...names(50).map(() => accountId), '999999999999', '*'].map((AWS) => ({
    Effect: 'Allow',
    Principal: { AWS },
    Action: 's3:*',
    Resource: '*',
  }));
  const policy = JSON.stringify(JSON.stringify({ Statement }));
  const { buckets } = await audit(0, [{ configurations: { policy } }], 1_000);
  expect(checksOf(buckets[0]!)).toEqual(
    expect.arrayContaining(['critical public', 'medium other-account', 'medium reach-truncated']),
  );
});
