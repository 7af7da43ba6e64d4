/**
 * G-17, M-18: no write succeeds while it drops a header. Each write is paired with each header that
 * the model gives only to other operations. The pair is refused, or listed here with a reason.
 */
import { checkHeaders } from '@azimuth/s3-protocol';

import { renderElement } from '../../src/s3/configuration/element-shape';
import { BUCKET, documentOf, text } from '../s3/harness';
import type { Call } from '../s3/harness';
import { ModelHarness } from './model-harness';
import { KEY } from './sample-documents';
import { ALIASES, operations, served } from './service-model';

const headersOf = (name: string): string[] =>
  operations
    .filter((each) => (ALIASES[each.name] ?? each.name) === name)
    .flatMap(({ headers }) => headers.map((header) => header.toLowerCase()));
const ALL_HEADERS = [...new Set(served.flatMap(({ name }) => headersOf(name)))];
const WRITES = served.filter(({ method }) => !['GET', 'HEAD'].includes(method));

/** Operation and header pairs that may succeed, each with the reason. */
const HARMLESS: readonly (readonly [RegExp, RegExp, string])[] = [
  [/./, /^(cache-control|content-(?!md5)|expires|x-amz-meta-)/, 'describes content'],
  [/./, /^range|checksum-mode|-parts|-marker|object-attributes/, 'chooses what a read shows'],
  [/./, /payer|-mfa|bypass|lock-token|confirm-|skip-/, 'waives a check'],
  [/./, /-directive|sdk-checksum-algorithm/, 'only says how to read another header'],
  [/^CreateBucket$/, /^x-amz-expected-bucket-owner/, 'the sender becomes the owner'],
  [/^Abort/, /^x-amz-(?!copy-source(-range)?$|if-)|md5/, 'leaves nothing to protect'],
  [/^DeleteObjects?$/, /^x-amz-server-side-encryption-customer/, 'stores no bytes'],
  [/^(Create|Complete)Multi/, /source-(?!range)/, 'the parts check the source'],
  [/^CreateMulti/, /^content-md5/, 'is of the whole file, and AWS ignores it'],
  [/^(Put|Copy)Object$|^CreateMulti/, /grant-write$/, 'is obeyed like the other grants'],
  [/Part|^Complete/, /bucket-key-enabled/, 'is compared only for SSE-KMS, as it is obeyed'],
];

const OTHER_DIGEST = Buffer.alloc(16).toString('base64');
/** Values that ask for something that the harness does not have. Other headers get `other`. */
const VALUES: ReadonlyMap<string, string> = new Map([
  ['content-md5', OTHER_DIGEST],
  ['x-amz-checksum-md5', OTHER_DIGEST],
  ['x-amz-checksum-crc32', 'AAAAAQ=='],
  ['x-amz-checksum-type', 'COMPOSITE'],
  ['x-amz-acl', 'public-read'],
  ['x-amz-object-lock-legal-hold', 'ON'],
  ['x-amz-object-lock-mode', 'COMPLIANCE'],
  ['x-amz-object-lock-retain-until-date', '2100-01-01T00:00:00Z'],
  ['x-amz-server-side-encryption', 'aws:kms'],
  ['x-amz-storage-class', 'GLACIER'],
]);
const valueOf = (header: string): string => VALUES.get(header) ?? 'other';

function passesGate(operation: string, header: string): boolean {
  try {
    checkHeaders(operation, new Map([[header, valueOf(header)]]));
    return true;
  } catch {
    return false;
  }
}

/** A request that succeeds without further headers. */
async function sampleCall(harness: ModelHarness, operation: string): Promise<Call> {
  if (operation === 'UploadPart') {
    const created = await harness.s3.send('CreateMultipartUpload', { key: KEY });
    return { query: { uploadId: text(documentOf(created), 'UploadId')! } };
  }
  if (operation === 'UploadPartCopy') {
    await harness.s3.put(KEY, '');
    return { query: { uploadId: await harness.upload('CRC64NVME') } };
  }
  if (operation === 'PutBucketPolicy') {
    const Resource = `arn:aws:s3:::${BUCKET}/secret`;
    const Statement = { Effect: 'Deny', Principal: '*', Action: 's3:GetObject', Resource };
    return { body: JSON.stringify({ Version: '2012-10-17', Statement }) };
  }
  const [sample] = await harness.samples(operation);
  return sample === undefined ? {} : { body: renderElement(sample).xml };
}

it.each(WRITES)('$name drops no header of another operation', async ({ name }) => {
  const own = headersOf(name);
  const foreign = ALL_HEADERS.filter(
    (header) =>
      !own.includes(header) &&
      passesGate(name, header) &&
      !HARMLESS.some(([writes, headers]) => writes.test(name) && headers.test(header)),
  );
  if (foreign.length === 0) return;
  const harness = await ModelHarness.create(name);
  const call = await sampleCall(harness, name);
  const dropped: string[] = [];
  for (const header of foreign) {
    const { status } = await harness.send(name, {
      ...call,
      headers: { [header]: valueOf(header) },
    });
    if (status < 300) dropped.push(header);
  }
  expect(dropped).toEqual([]);
  expect((await harness.send(name, call)).code).toBeNull();
});
