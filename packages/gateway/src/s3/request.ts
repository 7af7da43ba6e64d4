import type { ByteSource } from '@azimuth/common';
import type { SignedPolicy, SignedPolicyV2 } from '@azimuth/iam';
import type { Caller } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import type { Headers, RequestHead, RequestNotes, S3Response } from '@azimuth/s3-protocol';

type RequestParts = Omit<RequestHead, 'rawPath' | 'receivedHeaders' | 'control'>;

/** An S3 request after parsing, authentication and authorization. */
export interface S3Request extends Caller, RequestParts {
  readonly requestId: string;
  /**
   * The bucket for which access was decided. Operations must use this record, because by now
   * another bucket may have the name, or the rules may have changed. Null when the request names no
   * bucket, or creates it.
   */
  readonly bucketRecord: BucketRecord | null;
  /** Authenticates the sender of a POST form. The signature of a form is in the body. */
  readonly authenticateForm: (form: SignedForm) => FormSender;
  /** Address of the client: the peer of the socket, or the address that a trusted proxy reports. */
  readonly sourceIp: string;
  readonly isSecure: boolean;
  /** `http://host:port/bucket` or `http://bucket.host:port`, as the client addressed it. */
  readonly bucketUrl: string;
  readonly body: RequestBody;
  readonly notes: RequestNotes;
  /**
   * Keeps the client from timing out: sends status 200 and these headers early if the operation has
   * not ended after `delayMs` (G-22). Call it at most once, and after all quick checks, as an error
   * can no longer change the status.
   */
  readonly keepAlive?: (headers: S3Response['headers'], delayMs: number) => Promise<void>;
}

export interface SignedForm {
  /** Null for a form without a policy. Its sender is anonymous. */
  readonly signed: SignedPolicy | SignedPolicyV2 | null;
  /** The fields of a POST upload form as request headers, for evaluating IAM policy conditions. */
  readonly headers: Headers;
}

export type FormSender = Pick<Caller, 'principal' | 'access'>;

export interface RequestBody {
  /** Decoded length (x-amz-decoded-content-length for aws-chunked); null when none was sent. */
  readonly sizeBytes: number | null;
  /**
   * The decoded bytes. `readInto` resolves only when everything that the signature covers is
   * verified: chunk signatures, payload hash and trailer signature. Otherwise it rejects.
   */
  readonly source: ByteSource;
  /** Trailing headers (`x-amz-checksum-…`); complete once `source` was read. */
  readonly trailers: () => Headers;
  readonly announcedTrailers: readonly string[];
}

export function objectUrl({ bucketUrl }: S3Request, key: string): string {
  return `${bucketUrl}/${key.split('/').map(encodeURIComponent).join('/')}`;
}

const NO_TRAILERS: Headers = new Map();

export const NO_BODY: RequestBody = {
  sizeBytes: 0,
  source: { readInto: () => Promise.resolve() },
  trailers: () => NO_TRAILERS,
  announcedTrailers: [],
};
