import type { Headers } from './headers/headers';
import { decodePercent } from './percent-encoding';
import { invalidRequest } from './s3-error';

/** Every path of S3 Control begins with this version of the API. */
const PATH_PREFIX = '/v20180820/';
const TAGS_PREFIX = `${PATH_PREFIX}tags/`;
const PUBLIC_ACCESS_BLOCK = `${PATH_PREFIX}configuration/publicAccessBlock`;
const ARN_LENGTH_MAX = 1011;

const ACCOUNT_HEADER = 'x-amz-account-id';

export interface ControlAddress {
  /** The kind of S3 Control resource. `other` covers all that this server does not implement. */
  readonly control: 'account' | 'tags' | 'other';
  /** The bucket whose tags the request reads or changes. */
  readonly bucket: string | null;
}

/**
 * Adds `x-amz-account-id` to an S3 Control request that names its account only in the host, as in
 * `111122223333.s3-control.example.com`, unless that host label is a virtual-hosted bucket.
 */
export function withAccountOfHost(
  headers: Headers,
  {
    rawPath,
    host,
    hostBucket,
  }: { readonly rawPath: string; readonly host: string; readonly hostBucket: string | null },
): Headers {
  if (!rawPath.startsWith(PATH_PREFIX) || headers.has(ACCOUNT_HEADER)) return headers;
  const [, accountId, service] = /^(\d{12})\.(s3-control\.)?/i.exec(host) ?? [];
  if (accountId === undefined || (service === undefined && hostBucket !== null)) return headers;
  return new Map([...headers, [ACCOUNT_HEADER, accountId]]);
}

/**
 * Parses the path of an S3 Control API request (`/v20180820/…`); null for any other request.
 * Without an account id header, such a path is a plain S3 request to a bucket named `v20180820`.
 *
 * @throws S3Error InvalidURI, InvalidRequest for an invalid ARN.
 */
export function parseControlAddress(rawPath: string, headers: Headers): ControlAddress | null {
  if (!rawPath.startsWith(PATH_PREFIX)) return null;
  const accountId = headers.get(ACCOUNT_HEADER);
  if (accountId === undefined) return null;
  if (rawPath === PUBLIC_ACCESS_BLOCK) return { control: 'account', bucket: null };
  if (!rawPath.startsWith(TAGS_PREFIX)) return { control: 'other', bucket: null };
  const bucket = bucketOfArn(decodePercent(rawPath.slice(TAGS_PREFIX.length)), accountId);
  return { control: bucket === null ? 'other' : 'tags', bucket };
}

/**
 * Accepts `arn:aws:s3:::NAME` and `arn:aws:s3:REGION:ACCOUNT:bucket/NAME`. Returns null for other
 * resources that have tags on AWS, such as access points.
 */
function bucketOfArn(arn: string, accountId: string): string | null {
  const match = /^arn:([^:]+):(s3|s3express):([^:]*):([^:]*):(.+)$/s.exec(arn);
  if (match === null || arn.length > ARN_LENGTH_MAX) {
    throw invalidRequest('The resource ARN is not valid.');
  }
  const [, partition = '', service, , owner = '', resource = ''] = match;
  if (!partition.startsWith('aws')) {
    throw invalidRequest('The AWS partition in the resource ARN is not valid.');
  }
  if (owner !== '' && owner !== accountId) {
    throw invalidRequest(
      "The account in the resource ARN doesn't match the account ID that's specified in this " +
        'request.',
    );
  }
  if (service !== 's3') return null;
  if (owner === '') return resource;
  return resource.startsWith('bucket/') ? resource.slice('bucket/'.length) : null;
}
