import { S3RequestSigner } from '@azimuth/s3-protocol';

/**
 * The examples of "Signature Calculations for the Authorization Header". Their bucket is a part of
 * the host, and their payload is empty.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
 */
const HOST = 'examplebucket.s3.amazonaws.com';
const EMPTY_SHA256 = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
const signer = new S3RequestSigner({
  region: 'us-east-1',
  accessKey: 'AKIAIOSFODNN7EXAMPLE',
  secretKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
});

describe('signatures of requests', () => {
  it.each([
    [
      'GET Bucket Lifecycle',
      'lifecycle=',
      'fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543',
    ],
    [
      'GET Bucket (List Objects)',
      'max-keys=2&prefix=J',
      '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7',
    ],
  ])('equal the example of AWS for %s', (_, query, signature) => {
    const headers = { 'x-amz-content-sha256': EMPTY_SHA256 };
    const request = { method: 'GET', path: '/', query, headers };
    const signed = signer.headers(request, HOST, Date.UTC(2013, 4, 24));
    expect(signed['authorization']).toBe(
      'AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, ' +
        `SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature=${signature}`,
    );
  });
});
