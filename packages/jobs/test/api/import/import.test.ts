import { randomBytes } from 'node:crypto';

import type { S3 } from '@aws-sdk/client-s3';
import { StoreError, systemClock } from '@azimuth/common';
import { DELETION_HOLD } from '@azimuth/records';

import { refusalOf } from '../../../../gateway/test/support/cluster-gateway';
import { CHECKPOINT_MS } from '../../../src/import/buckets/bucket-pass';
import { Bucket, ImportStory, keysIn, textIn } from './import-story';

const PART_BYTES = 5 * 1024 ** 2;
const RetainUntilDate = new Date('2099-01-01T00:00:00Z');
/** The deletion hold that a restore leaves behind. */
const HOLD = { name: DELETION_HOLD, document: '{}', expected: null };

/** Declares an import test. They run concurrently, because they mostly wait for job ticks. */
function story(rule: string, tell: (story: ImportStory) => Promise<void>, hasLock = false): void {
  it.concurrent(rule, async () => {
    const opened = await ImportStory.open();
    try {
      await opened.there.createBucket({ Bucket, ObjectLockEnabledForBucket: hasLock });
      await tell(opened);
    } finally {
      await opened.close();
    }
  });
}

async function putAll(s3: S3, ...keys: string[]): Promise<void> {
  for (const Key of keys) await s3.putObject({ Bucket, Key, Body: `old ${Key}` });
}

async function putParts(s3: S3, Key: string): Promise<void> {
  const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
  const Parts = [];
  for (const [at, size] of [PART_BYTES, 7].entries()) {
    const part = { Bucket, Key, UploadId, PartNumber: at + 1, Body: randomBytes(size) };
    Parts.push({ PartNumber: at + 1, ETag: (await s3.uploadPart(part)).ETag });
  }
  await s3.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload: { Parts } });
}

async function historyIn(s3: S3) {
  const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
  const heads = Versions.map(async ({ Key, VersionId }) => {
    const head = await s3.headObject({ Bucket, Key, VersionId, ChecksumMode: 'ENABLED' });
    const { TagSet } = await s3.getObjectTagging({ Bucket, Key, VersionId });
    return { ...head, $metadata: null, TagSet };
  });
  return { Versions, DeleteMarkers, heads: await Promise.all(heads) };
}

story(
  'keeps the history, and follows each kind of change',
  async (s) => {
    const Key = 'a/report';
    const lock = {
      ObjectLockMode: 'GOVERNANCE',
      ObjectLockRetainUntilDate: RetainUntilDate,
    } as const;
    const first = await s.there.putObject({
      Bucket,
      Key,
      Body: '1',
      Tagging: 'a=b',
      Metadata: { m: 'n' },
      ...lock,
    });
    const second = await s.there.putObject({ Bucket, Key, Body: '2', CacheControl: 'no-cache' });
    await s.there.deleteObject({ Bucket, Key });
    await putParts(s.there, 'parts');
    await s.there.putBucketTagging({
      Bucket,
      Tagging: { TagSet: [{ Key: 'team', Value: 'blue' }] },
    });
    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: 1 } } as const;
    await s.there.putObjectLockConfiguration({
      Bucket,
      ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled', Rule },
    });
    const plan = await s.call('PlanImport', s.stated);
    expect(plan.result.buckets).toEqual([
      { name: Bucket, isLeftOut: false, keys: 2, versions: 4, bytes: PART_BYTES + 9 },
    ]);
    await s.start();
    expect(await s.verify({ bytes: true })).toEqual([]);
    expect(await historyIn(s.here)).toEqual(await historyIn(s.there));
    expect((await s.here.getBucketTagging({ Bucket })).TagSet).toHaveLength(1);
    expect(await refusalOf(s.here.deleteBucket({ Bucket }))).toBe('InvalidBucketState');

    await s.there.deleteObject({ Bucket, Key, VersionId: second.VersionId });
    await s.there.deleteObjectTagging({ Bucket, Key, VersionId: first.VersionId });
    await s.there.putObjectLegalHold({
      Bucket,
      Key,
      VersionId: first.VersionId,
      LegalHold: { Status: 'ON' },
    });
    await s.there.deleteBucketTagging({ Bucket });
    await putAll(s.there, Key);

    expect((await s.call('FinishImport', {})).result).toMatchObject({
      isFinished: true,
      versions: 4,
    });
    expect(await historyIn(s.here)).toEqual(await historyIn(s.there));
    expect(await refusalOf(s.here.getBucketTagging({ Bucket }))).toBe('NoSuchTagSet');
    expect((await s.call('GetImportStatus', {})).result).toBeNull();
    expect(s.requests.filter((line) => !/^(GET|HEAD) /.test(line))).toEqual([]);
    await putAll(s.there, 'after the end');
    expect(await textIn(s.here, 'after the end')).toBe('NoSuchKey');
  },
  true,
);

story('reads through, and never brings back what a client has written or deleted', async (s) => {
  await putAll(s.there, 'a', 'b/1', 'deleted', 'tagged', 'written', 'z');
  await s.start({ isPaused: true });
  await s.here.putObject({ Bucket, Key: 'written', Body: 'new' });
  await s.here.deleteObject({ Bucket, Key: 'deleted' });
  await s.here.putObjectTagging({
    Bucket,
    Key: 'tagged',
    Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] },
  });
  expect(await refusalOf(s.here.putObject({ Bucket, Key: 'a', IfNoneMatch: '*', Body: 'x' }))).toBe(
    'PreconditionFailed',
  );
  await s.here.copyObject({ Bucket, Key: 'copy', CopySource: `${Bucket}/z` });
  const look = async () => [
    await keysIn(s.here, { MaxKeys: 2, Delimiter: '/' }).then((keys) => keys.sort()),
    await textIn(s.here, 'b/1', { Range: 'bytes=1-2' }),
    ...(await Promise.all(['deleted', 'written', 'copy'].map((key) => textIn(s.here, key)))),
    (await s.here.getObjectTagging({ Bucket, Key: 'tagged' })).TagSet?.length,
  ];
  const seen = [
    ['a', 'b/', 'copy', 'tagged', 'written', 'z'],
    'ld',
    'NoSuchKey',
    'new',
    'old z',
    1,
  ];

  expect(await look()).toEqual(seen);
  expect(await s.verify()).toEqual([]);
  expect(await look()).toEqual(seen);

  // A listing has whole seconds, and the first pass has taken one.
  await s.there.putObject({ Bucket, Key: 'written', Body: 'late' });
  const { result, lines } = await s.call('FinishImport', { skipVerify: true });
  expect(lines).toEqual([expect.stringMatching(/^moving\/written: .*after a client/)]);
  expect(result.isFinished).toBe(false);
  await s.call('FinishImport', { skipVerify: true, force: true });
  expect(await look()).toEqual(seen);
});

story(
  'brings the history below a write, before a client removes that write',
  async (s) => {
    await putAll(s.there, 'k', 'k');
    await s.start({ isPaused: true });
    const { VersionId } = await s.here.deleteObject({ Bucket, Key: 'k' });
    expect(await textIn(s.here, 'k')).toBe('NoSuchKey');
    await s.here.deleteObject({ Bucket, Key: 'k', VersionId });
    expect(await historyIn(s.here)).toEqual(await historyIn(s.there));
  },
  true,
);

story(
  'names a lock that the source gets for a key of a client',
  async (s) => {
    const Key = 'k';
    await putAll(s.there, Key);
    await s.start({ isPaused: true });
    await s.here.putObjectTagging({ Bucket, Key, Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] } });
    await s.there.putObjectLegalHold({ Bucket, Key, LegalHold: { Status: 'ON' } });
    expect(await s.verify()).toEqual([expect.stringContaining('a stronger lock at the source')]);
  },
  true,
);

story('lets no client add to the report, and names a copy that has never ended', async (s) => {
  await s.start({ isPaused: true });
  s.fault = (line, response) => !line.includes('prefix=odd') || (response.status = 400);
  const removal = s.here.deleteObject({ Bucket, Key: 'odd', VersionId: 'null' });
  expect(await refusalOf(removal)).toBe('ServiceUnavailable');
  const { lines } = await s.call('FinishImport', { force: true });
  expect(lines).toEqual(['bucket moving: keys after "" were never copied']);
});

story('stores no wrong or partial object, and names each one', async (s) => {
  await putAll(s.there, 'cut', 'flipped', 'good', 'longer', 'shorter', 'unreadable');
  await putParts(s.there, 'parts');
  s.fault = (line, response) => {
    const [, key] = /^GET \/moving\/(\w+)$/.exec(line) ?? [];
    if (key === 'flipped' || (key === 'parts' && response.body.length === 7))
      response.body.fill(0, 0, 5);
    if (key === 'longer') response.body = Buffer.concat([response.body, response.body]);
    if (key === 'shorter') response.body = response.body.subarray(1);
    if (key === 'unreadable') response.status = 503;
    return key !== 'cut';
  };
  await s.start();

  const lines = await s.verify();

  expect(lines.map((line) => line.replace(/^moving\/|version null: the /g, ''))).toEqual([
    expect.stringMatching(/^cut: source does not respond/),
    'flipped: bytes that the source sent do not match its ETag',
    'longer: source did not send the 10 bytes that it named',
    'parts: bytes that the source sent do not match its ETag',
    'shorter: source did not send the 11 bytes that it named',
    'unreadable: source returned 503',
  ]);
  expect((await s.here.listObjectVersions({ Bucket })).Versions).toMatchObject([{ Key: 'good' }]);
  expect(await textIn(s.here, 'unreadable')).toBe('ServiceUnavailable');
  s.fault = () => undefined;
  expect(await s.verify()).toEqual([]);
  s.fault = (line, { body }) => line !== 'GET /moving/good' || body.fill(0);
  expect(await s.verify()).toEqual([]);
  expect(await s.verify({ bytes: true })).toEqual([expect.stringMatching(/good.*other bytes/)]);
  expect(await s.verify()).toHaveLength(1);
});

story('goes on with the parts that an earlier attempt has stored', async (s) => {
  await putParts(s.there, 'parts');
  const sizes: number[] = [];
  s.fault = (line, { body }) =>
    line !== 'GET /moving/parts' || sizes.push(body.length) > 3 || body.length > 7;
  await s.start();
  expect(await s.verify()).toEqual([]);
  expect(sizes.filter((size) => size === PART_BYTES)).toHaveLength(1);
});

story(
  'removes nothing for a listing that lies, or for a source that has lost its data',
  async (s) => {
    const keys = Array.from({ length: 12 }, (_, at) => `k${at + 10}`);
    await putAll(s.there, ...keys);
    await s.start();
    await s.verify();
    s.fault = (line, response) => {
      const isList = line.includes('versions=');
      if (isList)
        response.body = Buffer.from(
          response.body.toString().replace(/<Version>.*?<\/Version>/, ''),
        );
    };
    expect(await s.verify()).toEqual([]);
    expect(await textIn(s.here, 'k10')).toBe('old k10');

    s.fault = () => undefined;
    for (const Key of keys) await s.there.deleteObject({ Bucket, Key });
    expect(await s.verify()).toHaveLength(keys.length);
    expect(await keysIn(s.here)).toEqual(keys);
    expect(await s.verify({ acceptDeletions: true })).toEqual([]);
    expect(await keysIn(s.here)).toEqual([]);
  },
);

story('serves what has arrived while the source is down, and can end without it', async (s) => {
  await putAll(s.there, 'arrived');
  await s.start();
  await s.verify();
  s.fault = () => false;

  expect([await textIn(s.here, 'arrived'), await textIn(s.here, 'unknown')]).toEqual([
    'old arrived',
    'ServiceUnavailable',
  ]);
  expect(await keysIn(s.here)).toEqual(['arrived']);
  // Once a probe has failed too, reads no longer ask the source.
  const asked = () => s.requests.filter((line) => line.endsWith('/arrived')).length;
  for (let [before, reads] = [-1, 0]; before !== asked(); reads += 1) {
    expect(reads).toBeLessThan(100);
    before = asked();
    expect(await textIn(s.here, 'arrived')).toBe('old arrived');
  }
  await putAll(s.here, 'new');
  await s.here.deleteObjectTagging({ Bucket, Key: 'new' });
  await expect(s.call('FinishImport', {})).rejects.toThrow('the source does not respond');
  const { result } = await s.call('FinishImport', { force: true });
  expect(JSON.stringify(result.notes)).toContain('it ends unchecked');
  expect(await textIn(s.here, 'unknown')).toBe('NoSuchKey');
});

story('stores no other version under the ETag that was listed', async (s) => {
  await putAll(s.there, 'k');
  s.fault = (line, { headers }) => line !== 'GET /moving/k' || (headers.etag = '"newer"');
  await s.call('StartImport', { ...s.stated, ignoreEtags: true });
  expect(await s.verify()).toEqual([expect.stringContaining('changed the version')]);
});

story('asks for no key that the source may take for another one', async (s) => {
  await s.start({ isPaused: true });
  for (const key of ['odd//k', '/odd', 'odd__XLDIR__'])
    expect(await textIn(s.here, key)).toBe('NoSuchKey');
  expect(s.requests.filter((line) => line.includes('odd'))).toEqual([]);
});

story('lets no broken object cut other keys off the source', async (s) => {
  await putAll(s.there, 'broken', 'k');
  await s.start();
  await s.verify();
  await s.call('PauseJob', { name: 'import' });
  await s.there.putObject({ Bucket, Key: 'k', Body: 'new k' });
  s.fault = (line) => !line.includes('broken');
  expect(await textIn(s.here, 'broken')).toBe('old broken');
  expect(await textIn(s.here, 'k')).toBe('new k');
});

story('names a bucket that the source has deleted, and still compares the others', async (s) => {
  await s.there.createBucket({ Bucket: 'gone' });
  await s.start();
  await s.verify();
  await s.there.deleteBucket({ Bucket: 'gone' });
  await putAll(s.there, 'late');

  const { result, lines } = await s.call('FinishImport', {});

  expect(lines).toEqual([
    expect.stringMatching(/^bucket gone: .*NoSuchBucket.*--bucket gone --force/),
  ]);
  expect(result).toMatchObject({ isFinished: false, versions: 1 });
});

story(
  'follows nothing after a restore, until the operator says that it had not ended',
  async (s) => {
    await putAll(s.there, 'k');
    await s.start();
    await s.verify();
    await s.target.metadata.root('SetDocument', HOLD);
    await expect(s.verify()).rejects.toThrow('the import is paused');
    await s.there.putObject({ Bucket, Key: 'k', Body: 'new k' });
    expect(await textIn(s.here, 'k')).toBe('old k');

    await expect(s.call('FinishRecovery', {})).rejects.toThrow('--resume-import');
    await s.call('FinishRecovery', { resumeImport: true });
    expect(await s.verify()).toEqual([]);
    expect(await textIn(s.here, 'k')).toBe('new k');
  },
);

story('can be ended during the hold of a restore, and then follows no deletion', async (s) => {
  await putAll(s.there, 'k');
  await s.start();
  await s.verify();
  await s.target.metadata.root('SetDocument', HOLD);
  await s.there.deleteObject({ Bucket, Key: 'k' });
  expect((await s.call('FinishImport', { force: true })).result.isFinished).toBe(true);
  await s.call('FinishRecovery', {});
  expect(await textIn(s.here, 'k')).toBe('old k');
});

story(
  'lets no client delete a version that the source has locked since it was copied',
  async (s) => {
    const { VersionId } = await s.there.putObject({ Bucket, Key: 'k', Body: 'held' });
    await s.start();
    await s.verify();
    await s.there.putObjectLegalHold({ Bucket, Key: 'k', LegalHold: { Status: 'ON' } });
    await expect(s.here.deleteObject({ Bucket, Key: 'k', VersionId })).rejects.toThrow(
      /object lock/i,
    );
  },
  true,
);

story('says that it keeps to named buckets, and that only ours has versioning', async (s) => {
  await s.call('StartImport', { ...s.stated, buckets: [Bucket] });
  const again = await s.call('StartImport', s.stated);
  expect(JSON.stringify(again.result.notes)).toContain('add others with --bucket');
  await s.here.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  const { result } = await s.call('VerifyImport', {});
  expect(JSON.stringify(result.notes)).toContain('versioning here, but not at the source');
});

story('refuses a start that cannot work, and changes nothing', async (s) => {
  const starting = (more: object) =>
    expect(s.call('StartImport', { ...s.stated, ...more })).rejects;
  await s.there.createBucket({ Bucket: 'taken' });
  await s.here.createBucket({ Bucket: 'taken' });

  await starting({ secretKey: 'wrong' }).toThrow('403 SignatureDoesNotMatch');
  await starting({ endpoint: 'ftp://host' }).toThrow('not an http');
  await starting({ buckets: [Bucket, 'taken'] }).toThrow('exists here');
  await starting({ buckets: ['absent'] }).toThrow('404 NoSuchBucket');
  await starting({ identities: true }).toThrow('no MinIO');
  s.fault = (_line, response) =>
    Object.assign(response, { status: 200, body: Buffer.from('<html>') });
  await starting({}).toThrow('did not send a listing');
  s.fault = (_line, { headers }) => (headers['content-length'] = 'many');
  await starting({}).toThrow('sent invalid HTTP');

  expect((await s.call('GetImportStatus', {})).result).toBeNull();
  expect((await s.here.listBuckets()).Buckets).toHaveLength(1);
  s.fault = () => undefined;
  await s.start();
  await starting({ endpoint: s.source.url }).toThrow('pass --moved');
  expect(await s.verify()).toEqual(['bucket taken: a bucket with this name exists here']);
});

story('does not ask itself when the name of the source has moved here', async (s) => {
  await s.start({ isPaused: true });
  await s.call('StartImport', { ...s.stated, endpoint: s.target.url, moved: true });
  expect(await textIn(s.here, 'k')).toBe('ServiceUnavailable');
});

story('moves to another name of the source, but not to another store', async (s) => {
  await putAll(s.there, 'k');
  await s.start();
  await s.verify();
  // Keys that clients have written here say nothing about the source.
  await putAll(s.here, ...Array.from({ length: 11 }, (_, at) => `a${at}`));
  const other = await ImportStory.open();
  try {
    await other.there.createBucket({ Bucket });
    await other.there.putObject({ Bucket, Key: 'k', Body: 'another k' });
    const moving = s.call('StartImport', { ...other.stated, moved: true });
    await expect(moving).rejects.toThrow('this is another store');
  } finally {
    await other.close();
  }
  await s.call('StartImport', { ...s.stated, endpoint: s.source.url, moved: true });
  expect(await s.verify()).toEqual([]);
});

story('says that the cluster is full, also when each attempt outlasts a checkpoint', async (s) => {
  await s.there.putObject({ Bucket, Key: 'k', Body: randomBytes(100_000) });
  s.target.dataPath.write = async () => {
    await systemClock.sleep(CHECKPOINT_MS + 100);
    throw new StoreError('DISK_FULL');
  };
  await s.start();
  expect((await s.verify())[0]).toContain('this cluster cannot take it');
});
