import {
  exceedsQuota,
  matchCors,
  matchesEvent,
  matchingRules,
  rulesOverlap,
  targetOfArn,
} from '@azimuth/s3-protocol';
import type { NotificationRule } from '@azimuth/s3-protocol';

import { makeBucket, makeHead } from './make-bucket';

describe('replication', () => {
  const RULE = { isEnabled: true, priority: 1, prefix: '', tags: {}, destination: { bucket: 'x' } };
  const KMS = { encryption: { mode: 'SSE-KMS' } };
  const MARKER = { isDeleteMarker: true };

  it.each<[string, object[], object, string]>([
    ['R-4: the highest priority wins', [{}, { priority: 2 }], {}, '1'],
    ['each destination has its rule', [{}, { destination: { bucket: 'y' } }], {}, '0,1'],
    ['a disabled rule does not compete', [{}, { priority: 2, isEnabled: false }], {}, '0'],
    ['R-5: an exclusion wins', [{ excluded: { prefixes: ['k'], tags: [] } }], {}, ''],
    ['R-7: a replica is not copied', [{}], { replica: {} }, ''],
    ['R-7: an archive is not copied', [{}], { storageClass: 'GLACIER' }, ''],
    ['R-8: SSE-KMS needs its option', [{}], KMS, ''],
    ['R-8: SSE-KMS with its option', [{ copiesKmsObjects: true }], KMS, '0'],
    ['R-2: the first schema copies markers', [{ priority: null }], MARKER, '0'],
    [
      'R-7: but not those of lifecycle',
      [{ priority: null }],
      { ...MARKER, isByLifecycle: true },
      '',
    ],
  ])('%s', (_rule, changes, version, ids) => {
    const rules = changes.map((change, id) => ({ ...RULE, id, ...change }));
    const matching = matchingRules(makeBucket({ replication: { rules } }), makeHead(version));

    expect(matching.map(({ id }) => id).join()).toBe(ids);
  });
});

describe('notifications', () => {
  const rule = (more: Partial<NotificationRule>): NotificationRule => ({
    id: 'r',
    kind: 'Queue',
    arn: '',
    events: ['s3:ObjectCreated:*'],
    ...more,
  });

  it.each([
    [{ prefix: 'red+flower%2F' }, 'ObjectCreated:Copy', true],
    [{ suffix: '.png' }, 'ObjectCreated:Put', false],
    [{}, 'ObjectRemoved:Delete', false],
  ])('%j matches %s of "red flower/1.jpg": %s', (more, event, isMatch) => {
    expect(matchesEvent(rule(more), event, 'red flower/1.jpg')).toBe(isMatch);
  });

  it.each([
    [{ prefix: 'a' }, { prefix: 'ab' }, true],
    [{ prefix: 'a' }, { suffix: '.jpg', events: ['s3:ObjectCreated:Put'] }, true],
    [{ suffix: '.png' }, { suffix: '.jpg' }, false],
    [{}, { events: ['s3:ObjectRemoved:*'] }, false],
  ])('N-3: %j and %j overlap: %s', (one, other, isOverlap) => {
    expect(rulesOverlap(rule(one), rule(other))).toBe(isOverlap);
  });

  it.each([
    ['arn:aws:lambda:here:111122223333:function:resize', 'resize'],
    ['arn:minio:sqs::primary:webhook', 'primary'],
    ['arn:aws:s3:::bucket', null],
  ])('%s names the target %s', (arn, target) => {
    expect(targetOfArn(arn)).toBe(target);
  });
});

it.each([
  ['https://a.example.com', 'GET', ['x-amz-date'], true],
  ['https://example.com', 'GET', [], false],
  ['https://a.example.com.evil', 'GET', [], false],
  ['https://a.example.com', 'PUT', [], false],
  ['https://a.example.com', 'GET', ['x-amz-date', 'cookie'], false],
])('Q-1: CORS allows %s to %s with %j: %s', (origin, method, headers, isAllowed) => {
  const rule = {
    id: null,
    allowedOrigins: ['https://*.example.com'],
    allowedMethods: ['GET'],
    allowedHeaders: ['X-Amz-*'],
    exposeHeaders: [],
    maxAgeSeconds: null,
  };

  expect(matchCors([rule], { origin, method, headers }) !== null).toBe(isAllowed);
});

it.each([
  [90, 10, false],
  [90, 11, true],
  [200, 0, false],
])('Q-5: %d bytes and %d more exceed a quota of 100: %s', (used, more, isOver) => {
  const amount = (bytes: number) => ({ bytes, versions: 1 });

  expect(exceedsQuota({ bytes: 100 }, amount(used), amount(more))).toBe(isOver);
});
