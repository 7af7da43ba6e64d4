import type { S3ErrorCode } from '@azimuth/s3-protocol';

/** The S3Error that a test expects. */
export function refusal(code: S3ErrorCode, more: Readonly<Record<string, unknown>> = {}): Error {
  return expect.objectContaining({ code, ...more }) as Error;
}
