import { required } from '@azimuth/common';
import type { ListedVersion } from '@azimuth/s3-protocol';

import type { Run } from '../../src/action';
import type { Region, Server } from '../../src/deployment';
import { Disruptions } from '../../src/disruptions';
import { isLate, promisedByMs } from '../../src/model/availability';
import { bytesOf } from '../../src/model/content';
import { findDivergence, findMissingReplica, isLockReplicated } from '../../src/model/convergence';
import { UNLOCKED } from '../../src/model/key-specification';
import { Model } from '../../src/model/model';
import { checkNoPlaintext } from '../../src/model/plaintext';
import { isIntact } from '../../src/workload/reads';

const KEY = 'hot/key';
const LINEARIZABLE = 'each key is linearizable and keeps its locks';

function makeRegion(name: string): Region {
  const servers: object[] = [];
  const region = { name, servers } as unknown as Region;
  servers.push(...['a', 'b', 'c'].map((zone) => ({ zone, region, diskPaths: [] })));
  return region;
}

/** A run at 10 s, in which `KEY` got the version v1 at 1 s and v2 at 2 s. */
function makeRun() {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs } as Run['clock'];
  const region = makeRegion('east');
  const broken: string[] = [];
  const run = {
    clock,
    deployment: { regions: [region, makeRegion('west')] },
    disruptions: new Disruptions(clock, false),
    cover: () => undefined,
    violate: (_property: string, rule: string) => broken.push(rule),
  } as unknown as Run;
  const model = new Model(run);
  const bucket = required(model.bucketsOf(region).at(-1), 'the mirrored bucket');
  const key = bucket.addKey(KEY, 'SSE-S3');
  for (const n of [1, 2]) {
    nowMs = n * 1_000;
    const settle = key.begin({ kind: 'put', content: `${n}-9`, etag: `e${n}`, lock: UNLOCKED });
    settle({ result: 'ok', versions: [{ id: `v${n}` }] });
  }
  nowMs = 10_000;
  const list = (entries: readonly ListedVersion[]): string[] => {
    const period = { fromMs: model.now(), toMs: model.now() };
    bucket.observe({ prefix: '', hasVersions: true, splitKeys: [], entries, ...period });
    model.check();
    return broken;
  };
  const serversIn = (zones: string) => region.servers.filter(({ zone }) => zones.includes(zone));
  const gateway = required(region.servers[0], 'the server in zone a');
  return { run, model, region, bucket, broken, list, serversIn, gateway };
}

const version = (n: number, more: Partial<ListedVersion> = {}): ListedVersion => ({
  ...{ key: KEY, versionId: `v${n}`, etag: `e${n}`, sizeBytes: 9, lastModifiedMs: n },
  ...{ isDeleteMarker: false, isLatest: false, ...more },
});
const [V1, V2] = [version(1), version(2)];

test.each([
  ['complete', [V2, V1], []],
  ['without the key', [], [LINEARIZABLE]],
  ['with a wrong size', [V2, version(1, { sizeBytes: 8 })], [LINEARIZABLE]],
  ['with a phantom', [V2, V1, version(3, { key: 'x' })], ['listings show only keys that exist']],
  ['out of order', [version(3, { key: 'probe/1' }), V2, V1], ['listings are sorted']],
])('a listing that is %s', (_name, entries, rules) => {
  expect(makeRun().list(entries)).toEqual(rules);
});

test.each([
  ['may lose later writes', { fromMs: 1_500 }, [V1], []],
  ['may keep them', { fromMs: 1_500 }, [V2, V1], []],
  ['must keep earlier writes', { fromMs: 1_500 }, [], [LINEARIZABLE]],
  ['must lose those after its period', { fromMs: 1_500, toMs: 1_600 }, [V2, V1], [LINEARIZABLE]],
])('a rollback %s', (_name, rollback, entries, rules) => {
  const { model, region, list } = makeRun();
  model.rollBack(region, rollback);
  expect(list(entries)).toEqual(rules);
});

test.each([
  ['done', 'adds the old content', [version(3, { etag: 'e1' }), V2, V1], []],
  ['done', 'must act', [V2, V1], [LINEARIZABLE]],
  ['unknown', 'need not act', [V2, V1], []],
  ['unknown', 'must destroy nothing', [V1], [LINEARIZABLE]],
] as const)('a rewind that is %s %s', (outcome, _name, entries, rules) => {
  const { model, bucket, list } = makeRun();
  model.beginRewind(bucket, 1_500)(outcome);
  expect(list(entries)).toEqual(rules);
});

test.each([
  ['the same versions', [V2, V1], true],
  ['a missing version', [V2], false],
  ['another order', [V1, V2], false],
  ['an extra version', [version(3), V2, V1], false],
])('convergence of a mirror with %s', (_name, entries, hasConverged) => {
  expect(findDivergence(makeRun().bucket, [V2, V1], entries) === null).toBe(hasConverged);
});

test.each([
  ['COMPLIANCE', 10, true, true],
  ['COMPLIANCE', 8, true, false],
  ['GOVERNANCE', 9, true, false],
  ['COMPLIANCE', 9, false, false],
] as const)('a replica in %s until %d, held: %s', (mode, untilWallMs, hasLegalHold, expected) => {
  const source = { retention: { mode: 'COMPLIANCE', untilWallMs: 9 }, hasLegalHold: true } as const;
  const replica = { retention: { mode, untilWallMs }, hasLegalHold };
  expect(isLockReplicated(source, replica, 0)).toBe(expected);
});

test('a recovery point covers exactly the writes before it', () => {
  const { bucket } = makeRun();
  expect(findMissingReplica(bucket, [V1], 1_500)).toBeNull();
  expect(findMissingReplica(bucket, [V1], 2_500)).toContain('v2');
});

test.each([
  ['', 'read', 13_000, true],
  ['b', 'read', 15_000, true],
  ['b', 'write', 20_000, false],
  ['a', 'read', Infinity, false],
  ['bc', 'read', Infinity, false],
] as const)('zones "%s" fail at 10 s: a %s from 8 s is due at %d', (zones, kind, dueMs, late) => {
  const { run, serversIn, gateway } = makeRun();
  run.disruptions.begin('crash', 'down', serversIn(zones));
  const period = { fromMs: 8_000, toMs: 19_000 };
  expect(promisedByMs(run.disruptions, gateway, kind, period)).toBe(dueMs);
  expect(isLate(run.disruptions, gateway, kind, period)).toBe(late);
});

test.each([
  ['a', false],
  ['ab', true],
])('wrong clocks in the zones "%s" excuse an early end of a lock: %s', (zones, isExcused) => {
  const { run, model, region, serversIn } = makeRun();
  run.disruptions.begin('clock-step', 'impaired', serversIn(zones));
  expect(model.of(region).clockErrorMs() > 1_000).toBe(isExcused);
});

const BODY = bytesOf('7-5000');

test.each([
  ['the range', BODY.subarray(0, 2_000), true],
  ['too few bytes', BODY.subarray(0, 1_999), false],
  ['another offset', BODY.subarray(1_024, 3_024), false],
  ['another body', bytesOf('8-2000'), false],
])('a read that returns %s', (_name, body, expected) => {
  const headers = { 'x-amz-meta-content': '7-5000' };
  const response = { status: 206, code: '', fromMs: 0, toMs: 0, headers, body };
  expect(isIntact(response, { range: [0, 2_000] })).toBe(expected);
});

test.each([
  ['a fragment of a body', BODY.subarray(3_000, 4_100), true],
  ['other bytes', Buffer.from(BODY).reverse(), false],
])('a disk with %s', (_name, bytes, isReported) => {
  const { run, gateway, broken } = makeRun();
  const file = { path: 'segment', sizeBytes: bytes.length, read: () => bytes };
  checkNoPlaintext(run, { ...gateway, filesBelow: () => [file] } satisfies Server);
  expect(broken.includes('no plaintext reaches a disk')).toBe(isReported);
});
