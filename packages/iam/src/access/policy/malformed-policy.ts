import { S3Error } from '@azimuth/s3-protocol';

/**
 * The error for an invalid policy: `MalformedPolicy`, or `MalformedPolicyDocument` in IAM and STS.
 */
export function malformedPolicy(message: string): S3Error {
  return new S3Error('MalformedPolicy', {}, { message });
}
