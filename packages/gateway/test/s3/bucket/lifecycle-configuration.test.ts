import { BUCKET, documentOf, Harness, text } from '../harness';

const tag = (name: string, ...content: (string | number)[]) =>
  `<${name}>${content.join('')}</${name}>`;
const ALL = tag('Filter');
const TAG = tag('Tag', tag('Key', 'k'), tag('Value', 'v'));
const ENABLED = tag('Status', 'Enabled');
const MARKERS = tag('ExpiredObjectDeleteMarker', 'true');
const rule = (scope: string, ...actions: string[]) => tag('Rule', scope, ENABLED, ...actions);
const expire = (days: number) => tag('Expiration', tag('Days', days));
const expireAt = (date: string) => tag('Expiration', tag('Date', date));
const move = (days: number, to: string) =>
  tag('Transition', tag('Days', days), tag('StorageClass', to));
const keep = (count: number) =>
  tag(
    'NoncurrentVersionExpiration',
    tag('NoncurrentDays', 9),
    tag('NewerNoncurrentVersions', count),
  );
const abort = (days: number) =>
  tag('AbortIncompleteMultipartUpload', tag('DaysAfterInitiation', days));
const sizes = (from: number, to: number) =>
  tag('ObjectSizeGreaterThan', from) + tag('ObjectSizeLessThan', to);

let s3: Harness;

beforeEach(async () => {
  s3 = await Harness.create(1);
  await s3.bucket();
});

const put = (rules: string, headers = {}) =>
  s3.send('PutBucketLifecycleConfiguration', {
    body: tag('LifecycleConfiguration', rules),
    headers,
  });
const get = () => s3.send('GetBucketLifecycleConfiguration');

describe('the lifecycle configuration', () => {
  it.each([
    ['L-1: no rule', '', 'MalformedXML'],
    ['L-1: too many rules', rule(ALL, expire(1)).repeat(1_001), 'MalformedXML'],
    ['L-1: a long id', rule(tag('ID', 'x'.repeat(256)) + ALL, expire(1)), 'InvalidArgument'],
    ['L-1: the same id', rule(tag('ID', 'x') + ALL, expire(1)).repeat(2), 'InvalidArgument'],
    ['L-1: a wrong status', tag('Rule', ALL, tag('Status', 'enabled'), expire(1)), 'MalformedXML'],
    ['L-1: no action', rule(ALL), 'InvalidRequest'],
    ['L-2: no scope', rule('', expire(1)), 'MalformedXML'],
    ['L-2: both scopes', rule(ALL + tag('Prefix'), expire(1)), 'MalformedXML'],
    [
      'L-2: two parts without And',
      rule(tag('Filter', tag('Prefix', 'a'), TAG), expire(1)),
      'MalformedXML',
    ],
    ['L-2: a tag twice', rule(tag('Filter', tag('And', TAG, TAG)), expire(1)), 'InvalidRequest'],
    [
      'L-3: an empty range',
      rule(tag('Filter', tag('And', sizes(5, 5))), expire(1)),
      'InvalidRequest',
    ],
    ['L-4: 0 days', rule(ALL, expire(0)), 'InvalidArgument'],
    ['L-4: negative days', rule(ALL, move(-1, 'GLACIER')), 'InvalidArgument'],
    ['L-4: no time', rule(ALL, tag('Expiration')), 'MalformedXML'],
    [
      'L-4: days and a date',
      rule(ALL, move(1, 'GLACIER'), expireAt('2030-01-01')),
      'InvalidRequest',
    ],
    ['L-5: noon', rule(ALL, expireAt('2030-01-01T12:00:00Z')), 'InvalidArgument'],
    ['L-5: no date', rule(ALL, expireAt('soon')), 'MalformedXML'],
    ['L-8: a count without Filter', rule(tag('Prefix'), keep(1)), 'InvalidRequest'],
    ['L-8: a high count', rule(ALL, keep(101)), 'InvalidArgument'],
    ['L-9: uploads by tag', rule(tag('Filter', TAG), abort(1)), 'InvalidRequest'],
    [
      'L-10: markers by tag',
      rule(tag('Filter', TAG), tag('Expiration', MARKERS)),
      'InvalidRequest',
    ],
    [
      'L-10: markers and days',
      rule(ALL, tag('Expiration', tag('Days', 1), MARKERS)),
      'MalformedXML',
    ],
    [
      'L-12: IA too short',
      rule(ALL, move(30, 'STANDARD_IA'), move(59, 'GLACIER')),
      'InvalidArgument',
    ],
    ['L-13: STANDARD', rule(ALL, move(1, 'STANDARD')), 'MalformedXML'],
    [
      'L-13: warmer later',
      rule(ALL, move(1, 'DEEP_ARCHIVE'), move(2, 'GLACIER')),
      'InvalidArgument',
    ],
    ['L-13: expiration first', rule(ALL, move(5, 'GLACIER'), expire(5)), 'InvalidArgument'],
  ])('%s is refused and changes nothing', async (_, rules, code) => {
    expect((await put(rules)).code).toBe(code);
    expect((await get()).code).toBe('NoSuchLifecycleConfiguration');
  });

  it('L-11, L-23: comes back as it was put, replaces the earlier one, and can be deleted', async () => {
    const and = tag('Filter', tag('And', tag('Prefix', 'a'), TAG, sizes(0, 9)));
    const rules =
      rule(tag('ID', 'a') + and, move(1, 'STANDARD_IA'), move(60, 'GLACIER'), expire(61), keep(2)) +
      rule(tag('ID', 'b') + tag('Prefix'), expireAt('2030-01-01T00:00:00.000Z'), abort(3)) +
      rule(tag('ID', 'c') + ALL, tag('Expiration', MARKERS));
    expect((await put(rule(ALL, expireAt('2030-01-01')).repeat(1_000))).status).toBe(200);
    const headers = { 'x-amz-transition-default-minimum-object-size': 'varies_by_storage_class' };
    expect(await put(rules, headers)).toMatchObject({ status: 200, headers });
    const read = await get();
    expect(read.bytes.toString()).toContain(`">${rules}</LifecycleConfiguration>`);
    expect(read.headers).toEqual(headers);
    await s3.send('DeleteBucketLifecycle');
    expect((await get()).status).toBe(404);
  });

  it('L-9, L-22: responses name the earliest expiration and the abort date', async () => {
    await put(rule(ALL, expire(9)) + rule(tag('ID', 'a b') + ALL, expire(3), abort(1)));
    const created = await s3.send('CreateMultipartUpload', { key: 'c' });
    const upload = { key: 'c', query: { uploadId: text(documentOf(created), 'UploadId')! } };
    for (const { headers } of [created, await s3.send('ListParts', upload)]) {
      expect(headers['x-amz-abort-date']).toBe('Sun, 04 Jan 2026 00:00:00 GMT');
    }
    const part = await s3.send('UploadPart', {
      key: 'c',
      query: { ...upload.query, partNumber: '1' },
    });
    const body = tag(
      'CompleteMultipartUpload',
      tag('Part', tag('PartNumber', 1), tag('ETag', part.headers['etag']!)),
    );
    for (const { headers } of [
      await s3.put('a', ''),
      await s3.get('a'),
      await s3.send('HeadObject', { key: 'a' }),
      await s3.send('CopyObject', { key: 'b', headers: { 'x-amz-copy-source': `${BUCKET}/a` } }),
      await s3.send('CompleteMultipartUpload', { ...upload, body }),
    ]) {
      expect(headers['x-amz-expiration']).toBe(
        'expiry-date="Tue, 06 Jan 2026 00:00:00 GMT", rule-id="a%20b"',
      );
    }
  });
});
