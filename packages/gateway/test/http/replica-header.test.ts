import { REPLICA_HEADER } from '@azimuth/records';

import { AccountGateway } from '../../../iam/test/api/access/account-gateway';
import type { Call } from '../../../iam/test/api/access/account-gateway';
import { isRefused, OPERATIONS } from '../../src/s3/operations';

const DELETION = '<Delete><Object><Key>key</Key></Object></Delete>';
const TARGET = '/some-bucket/key';
const UPLOAD = `uploadId=${'0'.repeat(44)}`;

describe('the header that makes a version a replica', () => {
  it('is accepted by four writes, and by the listing that compares regions', () => {
    const operations = [...OPERATIONS.values()].flatMap((operation) =>
      isRefused(operation) || operation.takesReplicas !== true ? [] : [operation.name],
    );
    expect(operations.sort()).toEqual([
      'CreateMultipartUpload',
      'DeleteObject',
      'ListObjectVersions',
      'PutObject',
      'PutObjectTagging',
    ]);
  });

  describe('is refused by the others', () => {
    let gateway: AccountGateway;

    beforeAll(async () => {
      gateway = await AccountGateway.start();
      await gateway.arrange('PUT', '/some-bucket');
      await gateway.arrange('PUT', TARGET, 'text');
    });

    afterAll(() => gateway.close());

    it.each<[string, Call]>([
      [
        'CopyObject',
        { method: 'PUT', target: '/some-bucket/copy', headers: { 'x-amz-copy-source': TARGET } },
      ],
      ['DeleteObjects', { method: 'POST', target: '/some-bucket?delete', body: DELETION }],
      ['UploadPart', { method: 'PUT', target: `${TARGET}?partNumber=1&${UPLOAD}`, body: 'text' }],
      ['CompleteMultipartUpload', { method: 'POST', target: `${TARGET}?${UPLOAD}`, body: '<a/>' }],
      ['DeleteObjectTagging', { method: 'DELETE', target: `${TARGET}?tagging` }],
      ['PutObjectAcl', { method: 'PUT', target: `${TARGET}?acl` }],
      ['GetObject', { method: 'GET', target: TARGET }],
    ])('%s', async (name, call) => {
      const headers = { ...call.headers, [REPLICA_HEADER]: 'anything' };
      const response = await gateway.call('owner', { ...call, headers });
      expect(response.code).toBe('InvalidRequest');
      expect(response.body.toString()).toContain(`${name} does not accept ${REPLICA_HEADER}`);
    });
  });
});
