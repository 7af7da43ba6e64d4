/** Sends any operation to a bucket and an object on which it can succeed. */
import { createHash } from 'node:crypto';

import { encryptText } from '@azimuth/common';
import { targetPurpose } from '@azimuth/jobs';
import type { XmlElement } from '@azimuth/s3-protocol';
import { TEST_ROOT_KEY } from '@azimuth/testkit';

import { openReports, TARGET } from '../../../jobs/test/api/reports/report-harness';
import { BUCKET, documentOf, OWNER, text } from '../s3/harness';
import type { Call, Harness, Reply } from '../s3/harness';
import { CONTENT, EMAIL, KEY, sampleDocuments } from './sample-documents';
import type { Sample } from './sample-documents';
import { served } from './service-model';

const SOURCE = { 'x-amz-copy-source': `${BUCKET}/${KEY}` };

/** The XML element of a sample. */
export function treeOf(name: string, content: Sample[string]): XmlElement {
  if (typeof content !== 'object') return { name, children: [], text: String(content) };
  const children = Object.entries(content).map(([child, each]) => treeOf(child, each));
  return { name, children, text: '' };
}

export class ModelHarness {
  readonly s3: Harness;
  #bucketCount = 0;

  private constructor(s3: Harness) {
    this.s3 = s3;
  }

  /** Creates a bucket with ACLs, event and replication targets, and whatever `operation` needs. */
  static async create(operation: string): Promise<ModelHarness> {
    const { s3, succeed, bucket } = await openReports(EMAIL);
    for (const name of ['DeletePublicAccessBlock', 'DeleteBucketOwnershipControls']) {
      await succeed(name, {});
    }
    await s3.context.targets.records.update('target', () => ({
      sealedUrl: encryptText(TEST_ROOT_KEY, targetPurpose('target'), 'http://hook'),
      ...{ shownUrl: '', topic: '', format: 's3', accounts: [OWNER.accountId] },
    }));
    await s3.metadata.root('SetBucketConfiguration', {
      name: BUCKET,
      bucketId: bucket().bucketId,
      configuration: 'replication-targets',
      document: JSON.stringify({ [TARGET]: { region: 'us-west-2' } }),
    });
    s3.destinationStates.set(TARGET, 'ready');
    const hasLock = /Lock|Retention|LegalHold|^PutObject$/.test(operation);
    if (hasLock || operation.includes('Replication')) await s3.setVersioning('enabled');
    if (hasLock) {
      const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`;
      await succeed('PutObjectLockConfiguration', { body });
    }
    return new ModelHarness(s3);
  }

  /** Valid documents for the operation. */
  async samples(operation: string): Promise<XmlElement[]> {
    const { s3 } = this;
    const { headers } = await s3.put(KEY, '', {
      headers: { 'x-amz-server-side-encryption': 'aws:kms' },
    });
    const keyArn = headers['x-amz-server-side-encryption-aws-kms-key-id']!;
    const all = await sampleDocuments(keyArn, s3.clock.wallMs());
    const { root = '' } = served.find(({ name }) => name === operation)!;
    return (all[operation] ?? []).map((sample) => treeOf(root, sample));
  }

  /** Makes a new object, upload or name of a bucket for the operation, and sends it. */
  async send(operation: string, call: Call): Promise<Reply> {
    const prepared = await this.#prepare(operation, String(call.body ?? ''));
    const md5 = createHash('md5').update(call.body ?? '');
    return this.s3.send(operation, {
      key: KEY,
      ...prepared,
      ...call,
      query: { id: 'id', ...prepared.query, ...call.query },
      headers: { 'content-md5': md5.digest('base64'), ...prepared.headers, ...call.headers },
    });
  }

  async #prepare(operation: string, body: string): Promise<Call> {
    const { s3 } = this;
    if (operation === 'CreateBucket') {
      this.#bucketCount += 1;
      const headers = { 'x-amz-object-ownership': 'ObjectWriter' };
      return { bucket: `bucket-${this.#bucketCount}`, headers };
    }
    if (/Bucket|Configuration|AccessBlock/.test(operation)) return {};
    const storageClass = operation === 'RestoreObject' ? 'GLACIER' : 'STANDARD';
    await s3.put(KEY, CONTENT, { headers: { 'x-amz-storage-class': storageClass } });
    if (operation === 'CopyObject') return { key: 'copy', headers: SOURCE };
    if (!/Part|^(?:Complete|Abort)/.test(operation)) return {};
    const [, algorithm = 'CRC32'] = /<Checksum(\w+)>/.exec(body) ?? [];
    const uploadId = await this.upload(algorithm);
    return {
      query: { uploadId, partNumber: '1' },
      headers: operation === 'UploadPartCopy' ? SOURCE : {},
    };
  }

  /** Begins an upload whose only part is a copy of the object. Returns its id. */
  async upload(algorithm: string): Promise<string> {
    const headers = { 'x-amz-checksum-algorithm': algorithm };
    const created = await this.s3.send('CreateMultipartUpload', { key: KEY, headers });
    const uploadId = text(documentOf(created), 'UploadId')!;
    const query = { uploadId, partNumber: '1' };
    documentOf(await this.s3.send('UploadPartCopy', { key: KEY, query, headers: SOURCE }));
    return uploadId;
  }
}
