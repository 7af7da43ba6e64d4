import * as z from 'zod';

import { callOperation, OPERATIONS } from '../src/operations';
import type { InputOf, OperationName } from '../src/operations';
import { makeCluster } from './memory-cluster';

const NAMES = [...OPERATIONS.keys()] as OperationName[];
const SECRET = 'a secret of the operator';
const bucket = 'photos';
const TARGET = {
  bucket,
  destination: 'copy',
  endpoint: 'https://west.test',
  region: 'west',
  kind: 'azimuth',
  accessKey: 'AZWEST',
  secretKey: SECRET,
} as const;

type Sample = { [Name in OperationName]: readonly [Name, InputOf<Name>] }[OperationName];

let story: Awaited<ReturnType<typeof makeCluster>>;

beforeEach(async () => {
  story = await makeCluster();
});

/** Calls an operation as a client over a network would: with any name and any input. */
function call(name: string, input: unknown, steps: unknown[] = []): Promise<unknown> {
  const onProgress = (more: readonly unknown[]): void => void steps.push(...more);
  return callOperation(story.cluster, name as OperationName, input as never, { onProgress });
}

describe('the table of operations', () => {
  it.each(NAMES)('%s has a permission of its own, and a closed JSON schema', (name) => {
    const { action, isReadOnly, input } = OPERATIONS.get(name)!;
    expect(action).toBe(`admin:${name}`);
    expect(action).toMatch(/^admin:([A-Z][a-z]+)+$/);
    // So that `admin:Get*` and `admin:List*` in a policy allow no change.
    if (/^(Get|List|Explain|Preview)/.test(name)) expect(isReadOnly).toBe(true);
    expect(z.toJSONSchema(input, { io: 'input' })).toMatchObject({ additionalProperties: false });
  });
});

describe('a refused call changes nothing', () => {
  it('has a field that the operation does not know, or no object as its input', async () => {
    for (const name of NAMES) {
      await expect(call(name, { dry_run: true })).rejects.toThrow(/INVALID_ARGUMENT.*dry_run/);
      await expect(call(name, null)).rejects.toThrow('INVALID_ARGUMENT');
    }
    expect(story.commands).toEqual([]);
  });

  it.each<[string, object]>([
    ['setQuota', { name: bucket, bytes: 1 }],
    ['constructor', {}],
    ['ConfigureBackups', { everyMinutes: 1, keepMinutes: 1_000 }],
    ['SetQuota', { name: bucket }],
    ['SetQuota', { name: bucket, bytes: -1 }],
    ['SetQuota', { name: bucket, bytes: '1' }],
    ['SetQuota', { name: bucket, bytes: 1, account: 'false' }],
    ['SetRateLimit', { name: bucket, requestsPerSecond: 0 }],
    ['SetOutagePolicy', { bucket, policy: 'Strict' }],
    ['SetReplicaHorizon', { bucket, day: '2100-01-01' }],
    ['SetReplicaHorizon', { bucket, day: 'tomorrow' }],
    ['SetAuditTrail', { bucket, directory: '/trail' }],
    ['SetAuditTrail', { directory: 'trail' }],
    ['SetAuditReport', { bucket, baseline: { rules: [{ buckets: '*', versoning: 'enabled' }] } }],
    ['SetStorageClass', { storageClass: 'GLACIER', profile: { k: 1, m: 1, zones: 3 } }],
    ['SetNotificationTarget', { name: 'hook', url: `ftp://me:${SECRET}@test` }],
    ['SetNotificationTarget', { name: 'hook', url: 'redis:///0' }],
    ['SetNotificationTarget', { name: 'hook', url: 'nats://test', topic: 'a 0\r\n\r\nPUB b' }],
    ['SetReplicationTarget', { ...TARGET, kind: SECRET }],
    ['SetReplicationTarget', { ...TARGET, secretKey: SECRET.repeat(1_000) }],
    ['CountBucketUsage', { bucket, timeLimitSeconds: Number.NaN }],
    ['ChangeTopology', { scope: 'zone', name: 'a' }],
    ['TransferLeaders', { outOfZone: 'a', backToZone: 'a' }],
  ])('%s, case %#, and the error has no secret', async (name, input) => {
    const error = await call(name, input).catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(String(error)).not.toContain(SECRET);
    expect(story.commands).toEqual([]);
  });

  it.each([null, Buffer.alloc(32, 99)])(
    'encrypts a secret without the root key',
    async (rootKey) => {
      const sealing = callOperation({ ...story.cluster, rootKey }, 'SetReplicationTarget', TARGET);
      await expect(sealing).rejects.toThrow('KMS_UNAVAILABLE');
      expect(story.commands).toEqual([]);
    },
  );

  it('accepts the clock without a confirmation', async () => {
    expect(await call('AcceptClock', {})).toMatchObject({ isAccepted: false });
    expect(story.commands).toEqual([]);
  });

  it('sets a replica horizon before all metadata nodes are upgraded', async () => {
    const view = { map: () => ({ settings: { applyVersion: 27 } }) } as never;
    await expect(
      callOperation({ ...story.cluster, view }, 'SetReplicaHorizon', { bucket, day: '2030-01-01' }),
    ).rejects.toThrow('older release');
    expect(story.commands).toEqual([]);
  });

  it('needs a quorum, which the status does not', async () => {
    const cluster = { ...story.cluster, map: () => Promise.resolve(null) };
    const setting = callOperation(cluster, 'SetQuota', { name: bucket, bytes: 1 });
    await expect(setting).rejects.toThrow('UNAVAILABLE');
    expect(await callOperation(cluster, 'GetStatus', {})).toMatchObject({ shardsMissing: null });
    expect(story.commands).toEqual([]);
  });
});

it('returns JSON values without secrets, and a read-only operation commits nothing', async () => {
  const to = new Date(story.cluster.clock.wallMs()).toISOString();
  const samples: readonly Sample[] = [
    ['SetQuota', { name: bucket, bytes: 10 }],
    ['SetRateLimit', { name: bucket, requestsPerSecond: 10 }],
    ['SetOutagePolicy', { bucket, policy: 'strict' }],
    ['SetNotificationTarget', { name: 'hook', url: `https://hook.test/${SECRET}` }],
    ['SetReplicationTarget', TARGET],
    ['SetAuditTrail', { target: 'hook' }],
    ['SetAuditReport', { bucket }],
    ['FollowBucket', { bucket, consumer: 'mine', once: true }],
    ['RecountUsage', { bucket }],
    ['RotateKey', { key: story.keyId }],
    ['ConfigureBackups', { everyMinutes: 30 }],
    ['ListBackups', {}],
    ['AddZone', { zone: 'c' }],
    ['FailOver', { to: 'east' }],
    ['GetStatus', {}],
    ['GetOverview', {}],
    ['GetActivity', {}],
    ['PreviewLoss', { scope: 'zone', name: 'b' }],
    ['GetRepairStatus', {}],
    ['GetRolloutState', {}],
    ['GetReplicationStatus', { bucket }],
    ['GetKeyImpact', { key: story.keyId }],
    ['ExplainObject', { bucket, key: 'cat' }],
    ['ExplainVersions', { bucket, key: 'cat' }],
    ['ExplainBucket', { bucket }],
    ['PreviewTopologyChange', { scope: 'zone', name: 'b', kind: 'drain' }],
    ['PreviewLifecycle', { bucket }],
    ['SetRecoveryWindow', { bucket, days: 1 }],
    ['PreviewRewind', { bucket, to }],
    ['RewindBucket', { bucket, to }],
    ['GetRewind', { bucket }],
    ['GetBucketHistory', { bucket }],
    ['ListRecoveryWindows', {}],
    ['AuditBuckets', {}],
    ['VerifyLockTrail', {}],
    ['ListLockDecisions', {}],
    ['ListAuditTrailChains', {}],
    ['ListBucketConsumers', { bucket }],
    ['ListInventories', {}],
    ['ListKeys', {}],
    ['RevokePrincipal', { principal: 'AIDA'.padEnd(21, 'A') }],
    ['ListRevocations', {}],
    ['ListFailOpenPolicies', {}],
    ['ListMetadataNodes', {}],
    ['ListNotificationTargets', {}],
    ['ListQuotas', {}],
    ['ListJobs', {}],
    ['GetImportStatus', {}],
    ['ListRateLimits', {}],
    ['ReportRecovery', {}],
    ['ListLostVersions', {}],
    ['ListRecoveryPoints', { from: 'west' }],
    ['ListRegions', {}],
    ['GetRegion', {}],
    ['GetRegionBacklog', { to: 'west' }],
    ['ListRootKeys', {}],
    ['ListReplicationTargets', { bucket }],
    ['ListStorageClasses', {}],
    ['GetProfile', {}],
    ['PreviewProfileChange', { profile: { k: 2, m: 1 } }],
  ];
  for (const [name, input] of samples) {
    story.commands.length = 0;
    const steps: unknown[] = [];
    const response = { name, result: await call(name, input, steps), steps };
    expect(response.result).toBeDefined();
    expect(JSON.parse(JSON.stringify(response))).toEqual(response);
    expect(JSON.stringify(response)).not.toMatch(/secret|etag|userMetadata|wrappedKey/i);
    if (OPERATIONS.get(name)!.isReadOnly) expect([name, ...story.commands]).toEqual([name]);
  }
  // The operations without a sample need gateways, disks or another region.
  const unsampled = NAMES.filter((name) => !samples.some(([sampled]) => sampled === name));
  expect(unsampled.filter((name) => OPERATIONS.get(name)!.isReadOnly)).toEqual([
    'TraceRequests',
    'GetPlanRequest',
    'VerifyCopies',
  ]);
});

describe('a long operation', () => {
  it('reports its progress until the caller gives up', async () => {
    const caller = new AbortController();
    let reports = 0;
    const options = { signal: caller.signal, onProgress: () => void (reports += 1) };
    const waiting = callOperation(story.cluster, 'VerifyAllShards', { wait: true }, options);
    await story.clock.runUntil(2_500);
    caller.abort(new Error('the caller has left'));
    await expect(waiting).rejects.toThrow('the caller has left');
    expect(reports).toBe(3);
  });

  it('does not begin when the caller has given up', async () => {
    const signal = AbortSignal.abort();
    await expect(callOperation(story.cluster, 'VerifyAllShards', {}, { signal })).rejects.toThrow();
    expect(story.commands).toEqual([]);
  });
});

it('misses the lock trail of an index group that a restore has taken away', async () => {
  const anchors = [{ group: 'index-63', length: 9, hash: 'f'.repeat(64) }];
  expect(await call('VerifyLockTrail', { anchors }, [])).toMatchObject({ problems: 1 });
});
