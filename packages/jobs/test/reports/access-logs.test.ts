import { AccessLogs, entryOfRequest } from '@azimuth/jobs';

import { BUCKET, OWNER, signal, STRANGER } from '../../../objects/test/object-fixture';
import { openReports, served, TARGET } from './report-fixture';

const loggingTo = (bucket: string) => ({ bucket, prefix: 'log-' });

let at: Awaited<ReturnType<typeof openReports>>;
let logs: AccessLogs;

beforeEach(async () => {
  at = await openReports();
  logs = new AccessLogs(at.reports, 30_000);
  await at.store.configure('logging', loggingTo(TARGET));
});

async function flushed(): Promise<string> {
  await logs.flush(signal, true);
  return [...(await at.delivered()).values()].join('');
}

it('I-6, I-7: delivers a line in the format of AWS when its time has come', async () => {
  const response = { status: 206, headers: { 'content-range': 'bytes 0-4/99' } };
  const client = { sourceIp: '192.0.2.3', tlsVersion: '1.3', cipher: 'TLS_AES_128_GCM_SHA256' };
  logs.record(
    served('GET /a%20b?versionId=null', { result: response, client, sentBytes: 5 }, [
      'User-Agent',
      'curl 8',
    ]),
  );
  await logs.flush(signal);
  await at.store.advance(30_000);
  await logs.flush(signal);
  expect([...(await at.delivered()).keys()].join()).toMatch(
    /^log-2026-01-02-03-04-35-[\dA-F]{16}$/,
  );
  expect(await flushed()).toBe(
    `${OWNER.canonicalId} ${BUCKET} [02/Jan/2026:03:04:04 +0000] 192.0.2.3 ${OWNER.canonicalId} ID REST.GET.OBJECT a%20b "GET /${BUCKET}/a%20b?versionId=null HTTP/1.1" 206 - 5 99 7 3 "-" "curl 8" null HOST SigV4 TLS_AES_128_GCM_SHA256 AuthHeader s3.test TLSv1.3 - -\n`,
  );
});

it.each([
  ['GET ?list-type=2', 'GET.BUCKET'],
  ['PUT ?policy', 'PUT.BUCKETPOLICY'],
  ['GET ?publicAccessBlock', 'GET.PUBLIC_ACCESS_BLOCK'],
  ['POST /k?uploads', 'POST.UPLOADS'],
  ['PUT /k?partNumber=1&uploadId=u', 'PUT.PART'],
  ['DELETE /k?uploadId=u', 'DELETE.UPLOAD'],
  ['PUT /k?tagging', 'PUT.OBJECT_TAGGING'],
])('I-6: %s is REST.%s', (line, name) => {
  expect(entryOfRequest(served(line), '').operation).toBe(`REST.${name}`);
});

it('has no secret, and keeps its 26 fields whatever a client sends', async () => {
  const secrets = [
    'X-Amz-Signature',
    'X-Amz-Security-Token',
    'x-amz-server-side-encryption-customer-ke%79',
  ].map((name) => `${name}=SECRET`);
  logs.record(
    served(`GET /k%0A?versionId=a%0Ab%20c&${secrets.join('&')}`, {}, [
      'User-Agent',
      'a" "b',
      'Referer',
      '/?Signature=SECRET',
    ]),
  );
  const text = await flushed();
  expect(text).not.toContain('SECRET');
  expect(text.match(/"[^"\n]*"|\[.*?\]|\S+/g)).toHaveLength(26);
});

it('keeps a bounded number of lines through an outage, and counts the others', async () => {
  const request = served('GET /k', {}, ['User-Agent', 'x'.repeat(4_000)]);
  for (let n = 0; n < 5_000; n += 1) logs.record(request);
  at.store.viewAgeMs = 60_000;
  await logs.flush(AbortSignal.abort());
  at.store.viewAgeMs = 0;
  const lines = (await flushed()).split('\n').length - 1;
  expect(lines).toBeLessThan(4_200);
  expect(at.counts).toEqual({ failed: 1, delivered: 1, dropped: 5_000 - lines });
});

it('keeps the lines of one account while another fills its share', async () => {
  const flood = ['User-Agent', 'x'.repeat(8_000)];
  const from = (bucket: string, headers: string[]) => {
    const request = served('GET /k', {}, headers);
    return { ...request, head: { ...request.head, bucket } };
  };
  for (let n = 0; n < 5; n += 1) {
    const name = `hostile-${n}`;
    await at.store.createBucket(name, STRANGER);
    await at.store.configure('logging', loggingTo(name), name);
    const request = from(name, flood);
    for (let line = 0; line < 2_000; line += 1) logs.record(request);
  }
  const { dropped } = at.counts;
  logs.record(from(BUCKET, flood));
  expect(at.counts.dropped).toBe(dropped);
});

it('I-7: gives no log to another account, even one that takes the name of the target', async () => {
  await at.store.deleteBucket(TARGET);
  await at.store.createBucket(TARGET, STRANGER);
  const Statement = {
    Effect: 'Allow',
    Principal: { Service: 'logging.s3.amazonaws.com' },
    Action: 's3:PutObject',
    Resource: `arn:aws:s3:::${TARGET}/*`,
  };
  await at.store.configure('policy', JSON.stringify({ Statement }), TARGET);
  logs.record(served('GET /k'));
  expect(await flushed()).toBe('');
});
