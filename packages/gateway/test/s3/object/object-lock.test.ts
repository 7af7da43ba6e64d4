import { createHash } from 'node:crypto';

import {
  DAY_MS,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
} from '@azimuth/s3-protocol';

import { BUCKET, documentOf, Harness, OWNER, text, texts } from '../harness';
import type { Call } from '../harness';
import { RecordedAccess } from '../recorded-access';

const KEY = 'key';
const BYPASS = { 'x-amz-bypass-governance-retention': 'true' };
const LOCKED = { status: 403, message: 'Access Denied because object protected by object lock.' };
const ENABLED = '<ObjectLockEnabled>Enabled</ObjectLockEnabled>';

let s3: Harness;

beforeEach(async () => {
  s3 = await Harness.create(1);
  await s3.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
  await s3.bucket('plain');
});

const inDays = (days: number) => new Date(s3.clock.wallMs() + days * DAY_MS).toISOString();
const retained = (mode: string, days = 2) => ({ [LOCK_MODE]: mode, [LOCK_UNTIL]: inDays(days) });
const md5Of = (body: string) => ({
  'content-md5': createHash('md5').update(body).digest('base64'),
});
const rule = (period: string, mode = 'COMPLIANCE') =>
  `${ENABLED}<Rule><DefaultRetention><Mode>${mode}</Mode>${period}</DefaultRetention></Rule>`;
const configure = (content: string, bucket = BUCKET) =>
  s3.send('PutObjectLockConfiguration', {
    bucket,
    body: `<ObjectLockConfiguration>${content}</ObjectLockConfiguration>`,
  });
const hold = (status: string, call: Call = {}) =>
  s3.send('PutObjectLegalHold', {
    key: KEY,
    body: `<LegalHold><Status>${status}</Status></LegalHold>`,
    ...call,
  });
const remove = (versionId: string, call: Call = {}) =>
  s3.send('DeleteObject', { key: KEY, query: { versionId }, ...call });
const untilOf = async (key = KEY) => (await s3.get(key)).headers[LOCK_UNTIL];

async function put(headers: Call['headers'] = {}, key = KEY): Promise<string> {
  const reply = await s3.put(key, '', { headers: { ...md5Of(''), ...headers } });
  expect(reply.code).toBeNull();
  return reply.headers['x-amz-version-id']!;
}

function retain(mode: string | null, days: number, call: Call = {}) {
  const content =
    mode === null ? '' : `<Mode>${mode}</Mode><RetainUntilDate>${inDays(days)}</RetainUntilDate>`;
  return s3.send('PutObjectRetention', {
    key: KEY,
    body: `<Retention>${content}</Retention>`,
    ...call,
  });
}

describe('the Object Lock configuration', () => {
  it('O-1, O-6: can come later, but only with versioning', async () => {
    const read = () => s3.send('GetObjectLockConfiguration', { bucket: 'plain' });
    expect((await read()).code).toBe('ObjectLockConfigurationNotFoundError');
    expect(await configure(ENABLED, 'plain')).toMatchObject({
      status: 409,
      code: 'InvalidBucketState',
    });
    await s3.setVersioning('enabled', 'plain');
    await configure(rule('<Years>3</Years>'), 'plain');
    expect((await read()).bytes.toString()).toContain(rule('<Years>3</Years>'));
  });

  it('O-1: a repeated CreateBucket does not pretend to add it', async () => {
    const headers = { 'x-amz-bucket-object-lock-enabled': 'true' };
    expect((await s3.send('CreateBucket', { bucket: 'plain', headers })).status).toBe(409);
  });

  it('O-2: stays, and so does versioning', async () => {
    const body = '<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>';
    expect((await s3.send('PutBucketVersioning', { body })).code).toBe('InvalidBucketState');
    const { name, bucketId } = (await s3.metadata.view.bucket(BUCKET))!;
    const removal = { name, bucketId, configuration: 'object-lock', document: null };
    await expect(s3.metadata.root('SetBucketConfiguration', removal)).rejects.toThrow('turned off');
  });

  it.each([
    ['O-2', '<ObjectLockEnabled>Disabled</ObjectLockEnabled>', 'MalformedXML'],
    ['O-3', rule(''), 'MalformedXML'],
    ['O-3', `${ENABLED}<Rule/>`, 'MalformedXML'],
    ['O-3', rule('<Days>1</Days><Years>1</Years>'), 'MalformedXML'],
    ['O-4', rule('<Days>0</Days>'), 'InvalidArgument'],
    ['O-4', rule('<Years>-1</Years>'), 'InvalidArgument'],
    ['O-4', rule('<Days>36501</Days>'), 'InvalidArgument'],
    ['O-4', rule('<Years>101</Years>'), 'InvalidArgument'],
    ['O-5', rule('<Days>1</Days>', 'governance'), 'MalformedXML'],
  ])('%s: refuses %s', async (_, content, code) => {
    expect((await configure(content)).code).toBe(code);
    expect(text(documentOf(await s3.send('GetObjectLockConfiguration')), 'Rule')).toBeNull();
  });

  it('O-7, O-8: locks need it, and a version need not have one', async () => {
    const plain = { bucket: 'plain', key: KEY };
    await put();
    for (const name of ['GetObjectRetention', 'GetObjectLegalHold']) {
      expect((await s3.send(name, plain)).code).toBe('InvalidRequest');
      expect(await s3.send(name, { key: KEY })).toMatchObject({
        status: 404,
        code: 'NoSuchObjectLockConfiguration',
      });
    }
    const headers = { ...md5Of(''), ...retained('GOVERNANCE') };
    for (const sent of [
      retain('GOVERNANCE', 1, plain),
      hold('ON', plain),
      s3.put(KEY, '', { ...plain, headers }),
    ]) {
      expect((await sent).message).toBe('Bucket is missing Object Lock Configuration');
    }
  });
});

describe('the lock of a new version', () => {
  it.each([
    [{ [LOCK_MODE]: 'GOVERNANCE' }, 'must both be supplied'],
    [{ [LOCK_MODE]: 'GOVERNANCE', [LOCK_UNTIL]: '2001-01-01T00:00:00Z' }, 'in the future'],
    [{ [LOCK_MODE]: 'GOVERNANCE', [LOCK_UNTIL]: '2099-02-30T00:00:00Z' }, 'ISO 8601'],
    [{ [LOCK_MODE]: 'governance', [LOCK_UNTIL]: '2099-01-01T00:00:00.123456Z' }, 'wormMode'],
    [{ [LEGAL_HOLD]: 'on' }, "'ON' or 'OFF'"],
  ])('O-5, O-9: %j is refused', async (headers, message) => {
    for (const name of ['PutObject', 'CreateMultipartUpload']) {
      expect(await s3.send(name, { key: KEY, headers })).toMatchObject({
        code: 'InvalidArgument',
        message: expect.stringContaining(message),
      });
    }
  });

  it('O-10, O-21: the default counts once, from the creation; a copy does not inherit', async () => {
    await configure(rule('<Years>1</Years>'));
    await put();
    await put(retained('GOVERNANCE'), 'own');
    await configure(ENABLED);
    await s3.send('CopyObject', { key: 'copy', headers: { 'x-amz-copy-source': `${BUCKET}/own` } });
    expect([await untilOf(), await untilOf('own'), await untilOf('copy')]).toEqual([
      inDays(365),
      inDays(2),
      undefined,
    ]);
  });

  it('O-10, O-14: parts need a digest, and the default counts from the completion', async () => {
    await configure(rule('<Days>1</Days>'));
    expect((await s3.put(KEY, '')).message).toContain('required for Put Object requests');
    const uploadId = text(
      documentOf(await s3.send('CreateMultipartUpload', { key: KEY })),
      'UploadId',
    )!;
    const part = { key: KEY, query: { uploadId, partNumber: '1' } };
    expect((await s3.send('UploadPart', part)).message).toContain('required for Put Part requests');
    const { headers } = await s3.send('UploadPart', {
      ...part,
      trailers: { 'x-amz-checksum-crc32': 'AAAAAA==' },
    });
    s3.clock.advance(5 * DAY_MS);
    const body = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${headers['etag']}</ETag></Part></CompleteMultipartUpload>`;
    await s3.send('CompleteMultipartUpload', { key: KEY, query: { uploadId }, body });
    expect(await untilOf()).toBe(inDays(1));
  });
});

describe('a locked version', () => {
  it.each([
    ['O-11', 'GOVERNANCE', 'GOVERNANCE', 3, 200, 200],
    ['O-11', 'COMPLIANCE', 'COMPLIANCE', 3, 200, 200],
    ['O-11', 'GOVERNANCE', 'COMPLIANCE', 2, 403, 200],
    ['O-12', 'GOVERNANCE', 'GOVERNANCE', 1, 403, 200],
    ['O-12', 'GOVERNANCE', null, 0, 403, 200],
    ['O-13', 'COMPLIANCE', 'COMPLIANCE', 2, 200, 200],
    ['O-13', 'COMPLIANCE', 'COMPLIANCE', 1, 403, 403],
    ['O-13', 'COMPLIANCE', 'GOVERNANCE', 3, 403, 403],
    ['O-13', 'COMPLIANCE', null, 0, 403, 403],
  ])(
    '%s: %s for 2 days to %s for %i: %i, with bypass %i',
    async (_, from, to, days, plain, bypassed) => {
      await put(retained(from));
      expect((await retain(to, days)).status).toBe(plain);
      expect((await retain(to, days, { headers: BYPASS })).status).toBe(bypassed);
      expect(await untilOf()).toBe(
        bypassed === 403 ? inDays(2) : to === null ? undefined : inDays(days),
      );
    },
  );

  it('O-12, O-15: a bypass needs header and permission, for each key of DeleteObjects', async () => {
    const ids = [await put(), await put(retained('COMPLIANCE')), await put(retained('GOVERNANCE'))];
    const objects = ids.map(
      (id) => `<Object><Key>${KEY}</Key><VersionId>${id}</VersionId></Object>`,
    );
    const body = `<Delete>${objects.join('')}</Delete>`;
    const refused = async (call: Call) => {
      const headers = { ...md5Of(body), ...call.headers };
      return texts(
        documentOf(await s3.send('DeleteObjects', { ...call, body, headers })),
        'Error',
        'VersionId',
      );
    };
    const unentitled = {
      headers: BYPASS,
      access: RecordedAccess.without('s3:BypassGovernanceRetention'),
    };
    expect((await retain(null, 0, unentitled)).status).toBe(403);
    expect(await refused(unentitled)).toContain(ids[2]);
    expect(await refused({})).toEqual(ids.slice(1));
    expect(await refused({ headers: BYPASS })).toEqual([ids[1]]);
  });

  it.each([KEY, 'folder/', 'a%00\u0000+ é'])(
    'O-16, O-23, O-27: %j can be hidden, but not removed',
    async (key) => {
      const id = await put(retained('COMPLIANCE'), key);
      expect((await remove(await put({}, key), { key })).status).toBe(204);
      const { headers } = await s3.send('DeleteObject', { key });
      expect((await remove(headers['x-amz-version-id']!, { key })).status).toBe(204);
      expect(await remove(id, { key, headers: BYPASS })).toMatchObject(LOCKED);
      expect((await s3.send('DeleteBucket')).code).toBe('BucketNotEmpty');
    },
  );

  it('O-15, O-18: a legal hold outlasts the retention and every bypass', async () => {
    const id = await put({ ...retained('GOVERNANCE'), [LEGAL_HOLD]: 'ON' });
    s3.clock.advance(2 * DAY_MS);
    expect(await remove(id, { headers: BYPASS })).toMatchObject(LOCKED);
    await hold('OFF');
    expect(text(documentOf(await s3.send('GetObjectLegalHold', { key: KEY })), 'Status')).toBe(
      'OFF',
    );
    expect((await remove(id)).status).toBe(204);
  });

  it.each(['GetObject', 'HeadObject'])(
    'O-19: %s shows only the lock that the caller may read',
    async (name) => {
      await put({ ...retained('GOVERNANCE'), [LEGAL_HOLD]: 'ON' });
      const shownWithout = async (action: string) => {
        const { headers } = await s3.send(name, {
          key: KEY,
          access: RecordedAccess.without(action),
        });
        return Object.keys(headers).filter((header) => header.includes('lock'));
      };
      expect(await shownWithout('s3:GetObjectRetention')).toEqual([LEGAL_HOLD]);
      expect(await shownWithout('s3:GetObjectLegalHold')).toEqual([LOCK_MODE, LOCK_UNTIL]);
    },
  );

  it('O-20: policies see the lock in the document, and no header in its place', async () => {
    await put();
    const refusing = RecordedAccess.without('s3:PutObjectRetention', 's3:PutObjectLegalHold');
    expect((await retain('GOVERNANCE', 9, { access: refusing })).status).toBe(403);
    expect((await hold('ON', { access: refusing })).status).toBe(403);
    const access = new RecordedAccess();
    await retain('GOVERNANCE', 9, { access });
    await hold('OFF', { access });
    expect(access.asked.map(({ action, conditions }) => [action, conditions])).toEqual([
      [
        's3:PutObjectRetention',
        {
          's3:object-lock-mode': ['GOVERNANCE'],
          's3:object-lock-retain-until-date': [inDays(9)],
          's3:object-lock-remaining-retention-days': ['9'],
        },
      ],
      ['s3:PutObjectLegalHold', { 's3:object-lock-legal-hold': ['OFF'] }],
    ]);
    expect((await retain(null, 0, { headers: retained('GOVERNANCE') })).code).toBe(
      'NotImplemented',
    );
  });

  it('O-22: its bucket cannot be the target of access logs', async () => {
    const body = `<BucketLoggingStatus><LoggingEnabled><TargetBucket>${BUCKET}</TargetBucket></LoggingEnabled></BucketLoggingStatus>`;
    expect((await s3.send('PutBucketLogging', { bucket: 'plain', body })).code).not.toBeNull();
  });
});

it('an account with a quota cannot grow the lock trail at will, but can always delete', async () => {
  await s3.context.accountQuotas.update(OWNER.canonicalId, () => ({ versions: 2 }));
  const versionId = await put({ [LEGAL_HOLD]: 'ON' });
  const lengthOfTrail = async (): Promise<number> =>
    (await s3.metadata.queryIndex('index-0', 'ReadLockTrail', { position: 0, limit: 0 })).length;
  for (let count = 0; count < 1_100; count += 1) await hold('ON');
  expect(await lengthOfTrail()).toBe(1_020);

  const refused = { status: 400, code: 'InvalidRequest' };
  const locked = { headers: { ...md5Of(''), ...retained('GOVERNANCE') } };
  expect(await retain('GOVERNANCE', 1)).toMatchObject(refused);
  expect(await s3.put('other', '', locked)).toMatchObject(refused);
  expect((await hold('OFF')).status).toBe(200);
  expect(await hold('OFF')).toMatchObject(refused);
  expect((await remove(versionId)).status).toBe(204);

  s3.clock.advance(DAY_MS);
  expect((await s3.put('other', '', locked)).status).toBe(200);
});

describe('event holds', () => {
  const { Days: DAYS, Years: YEARS } = EVENT_HOLD_PERIOD;
  const onHold = (mode: string) => ({ [LOCK_MODE]: mode, [EVENT_HOLD]: 'ON', [DAYS]: '10' });
  const on = (days: number) =>
    `<EventHold>ON</EventHold><EventHoldDuration><Days>${days}</Days></EventHoldDuration>`;
  const OFF = '<EventHold>OFF</EventHold>';
  const STRICT = '<Mode>COMPLIANCE</Mode>';
  const date = (days: number) => `<RetainUntilDate>${inDays(days)}</RetainUntilDate>`;
  const change = (content: string, call: Call = {}) =>
    s3.send('PutObjectRetention', { key: KEY, body: `<Retention>${content}</Retention>`, ...call });
  const shown = async () => (await s3.send('GetObjectRetention', { key: KEY })).bytes.toString();
  const wait = (days: number) => s3.clock.advance(days * DAY_MS);

  it('O-28, O-29: protect while they are on, and for their period after the release', async () => {
    const versionId = await put(onHold('COMPLIANCE'));
    wait(400);
    expect(await remove(versionId, { headers: BYPASS })).toMatchObject(LOCKED);
    expect((await s3.get(KEY)).headers).toMatchObject({
      ...onHold('COMPLIANCE'),
      [LOCK_UNTIL]: inDays(10),
    });
    expect(await shown()).toContain(STRICT + date(10) + on(10));

    expect((await change(OFF)).code).toBeNull();
    wait(9);
    expect((await change(OFF)).code).toBeNull();
    expect(await shown()).toContain(`${date(1)}${OFF}</Retention>`);
    expect(await remove(versionId)).toMatchObject(LOCKED);
    wait(2);
    expect((await remove(versionId)).status).toBe(204);
  });

  it.each<[string, () => string, number | 'refused', string]>([
    ['a longer period', () => STRICT + on(20), 20, 'ON'],
    ['a shorter period', () => STRICT + on(9), 'refused', 'ON'],
    ['a date alone', () => STRICT + date(1), 10, 'ON'],
    ['a later date', () => STRICT + date(30), 30, 'ON'],
    ['a release with an early date', () => STRICT + date(1) + OFF, 10, 'OFF'],
    ['a release with a late date', () => STRICT + date(30) + OFF, 30, 'OFF'],
    ['a release with a short period', () => STRICT + on(1).replace('ON', 'OFF'), 10, 'OFF'],
    ['a release into a weaker mode', () => `<Mode>GOVERNANCE</Mode>${OFF}`, 'refused', 'ON'],
    ['no retention', () => '', 'refused', 'ON'],
  ])('O-30, O-31: COMPLIANCE with a hold of 10 days gets %s', async (_, content, days, status) => {
    await put(onHold('COMPLIANCE'));
    wait(50);
    expect((await change(content(), { headers: BYPASS })).status).toBe(
      days === 'refused' ? 403 : 200,
    );
    const until = inDays(days === 'refused' ? 10 : days);
    expect((await s3.get(KEY)).headers).toMatchObject({
      [EVENT_HOLD]: status,
      [LOCK_UNTIL]: until,
    });
  });

  it('O-31, O-33: a release keeps the date, and another mode does not inherit it unseen', async () => {
    await put({ ...onHold('GOVERNANCE'), [LOCK_UNTIL]: inDays(100) });
    for (const content of [on(1), OFF, date(1)])
      expect(await change(STRICT + content, { headers: BYPASS })).toMatchObject(LOCKED);
    await change(`<Mode>GOVERNANCE</Mode>${on(10).replace('ON', 'OFF')}`, { headers: BYPASS });
    expect((await s3.get(KEY)).headers).toMatchObject({
      [EVENT_HOLD]: 'OFF',
      [LOCK_UNTIL]: inDays(100),
    });
  });

  it('O-30: a hold that comes later keeps the date, and a bypass ends GOVERNANCE', async () => {
    const versionId = await put(retained('GOVERNANCE', 30));
    await change(`<Mode>GOVERNANCE</Mode>${on(1)}`);
    expect(await untilOf()).toBe(inDays(30));
    wait(40);
    expect(await remove(versionId)).toMatchObject(LOCKED);
    expect((await remove(versionId, { headers: BYPASS })).status).toBe(204);
  });

  it.each(['', '<Days>30</Days>'])(
    'O-10: the default of a bucket can have one, beside "%s"',
    async (period) => {
      const content = rule(`${period}<DefaultEventHold><Years>1</Years></DefaultEventHold>`);
      await configure(content);
      expect((await s3.send('GetObjectLockConfiguration', {})).bytes.toString()).toContain(content);
      await put({ [EVENT_HOLD]: 'OFF' });
      expect((await s3.get(KEY)).headers).toMatchObject({ [EVENT_HOLD]: 'ON', [YEARS]: '1' });
      await put(retained('GOVERNANCE'));
      expect((await s3.get(KEY)).headers[EVENT_HOLD]).toBeUndefined();
    },
  );

  it('O-28: a copy and an upload in parts can ask for one', async () => {
    await put({}, 'source');
    const headers = { ...onHold('GOVERNANCE'), 'x-amz-copy-source': `${BUCKET}/source` };
    await s3.send('CopyObject', { key: 'copy', headers });
    const begun = await s3.send('CreateMultipartUpload', {
      key: KEY,
      headers: onHold('GOVERNANCE'),
    });
    const uploadId = text(documentOf(begun), 'UploadId')!;
    const part = { key: KEY, query: { uploadId, partNumber: '1' }, body: 'x' };
    expect(
      (await s3.send('UploadPart', { ...part, headers: { ...md5Of('x'), [DAYS]: '11' } })).status,
    ).toBe(400);
    const { etag } = (
      await s3.send('UploadPart', { ...part, headers: { ...md5Of('x'), [DAYS]: '10' } })
    ).headers;
    const body = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`;
    await s3.send('CompleteMultipartUpload', { key: KEY, query: { uploadId }, body });
    for (const key of ['copy', KEY])
      expect((await s3.get(key)).headers).toMatchObject(onHold('GOVERNANCE'));
  });

  it.each<Record<string, string>>([
    { [EVENT_HOLD]: 'ON', [DAYS]: '1' },
    { [LOCK_MODE]: 'GOVERNANCE', [EVENT_HOLD]: 'ON' },
    { [LOCK_MODE]: 'GOVERNANCE', [EVENT_HOLD]: 'OFF' },
    { [DAYS]: '1' },
    ...[{ [EVENT_HOLD]: 'on' }, { [YEARS]: '1' }].map((more) => ({
      ...onHold('GOVERNANCE'),
      ...more,
    })),
    ...['0', '36501', '1e1', ''].map((days) => ({ ...onHold('GOVERNANCE'), [DAYS]: days })),
  ])('O-28: an upload with %j is refused', async (headers) => {
    expect((await s3.put(KEY, '', { headers: { ...md5Of(''), ...headers } })).code).toBe(
      'InvalidArgument',
    );
  });

  it.each([
    on(1),
    `${STRICT}<EventHold>ON</EventHold>`,
    STRICT + on(1).replace(/^.*?<\/EventHold>/, ''),
    STRICT,
  ])('O-28: the retention %s is malformed', async (content) => {
    await put();
    expect((await change(content)).code).toBe('MalformedXML');
  });
});
