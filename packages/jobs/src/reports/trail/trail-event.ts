/**
 * Requests as records of CloudTrail. Pure.
 *
 * @see https://docs.aws.amazon.com/awscloudtrail/latest/userguide/cloudtrail-event-reference-record-contents.html
 */
import { isoSeconds } from '@azimuth/s3-protocol';
import type { TouchedObject } from '@azimuth/s3-protocol';

import type { ServedRequest } from '../served-request';

const DATA_OF_BUCKETS = /^(?:ListObject|DeleteObjects|PostObject|HeadBucket|Website)/;
const READS = /^(?:Get|Head|List|Describe|Website|Encrypt|Decrypt|ReEncrypt|Generate)/;
const IDENTITY_TYPES = {
  anonymous: 'AWSAccount',
  root: 'Root',
  user: 'IAMUser',
  'assumed-role': 'AssumedRole',
};
const PARAMETERS = ['versionId', 'uploadId', 'partNumber', 'prefix', 'id'];
const HEADERS = ['x-amz-acl', 'x-amz-copy-source', 'x-amz-bypass-governance-retention'];
/** Most bytes of a request body kept in an audit event. The largest bucket policy fits. */
const DOCUMENT_BYTES_MAX = 20 * 1024;
const OBJECTS_BYTES_MAX = 200 * 1024;

export function isDataEvent({ head, operation }: ServedRequest): boolean {
  return head.key !== null || DATA_OF_BUCKETS.test(operation);
}

export function isReadOnly({ operation, notes }: ServedRequest): boolean {
  return notes.isReadOnly ?? READS.test(operation);
}

/**
 * True for a successful `ProbeAuditTrail` call, with which a verifier tests audit logging. It is
 * not logged, because that would add a file that the verifier's copy of the trail lacks.
 */
export function isTrailProbe(operation: string, errorCode: string | undefined): boolean {
  return operation === 'ProbeAuditTrail' && errorCode === undefined;
}

interface EventContext {
  readonly eventId: string;
  readonly timeMs: number;
  readonly region: string;
  /** The id of the account that owns the bucket. */
  readonly ownerId: string | undefined;
}

export function trailEvent(
  served: ServedRequest,
  { eventId, timeMs, region, ownerId }: EventContext,
): object {
  const { head, principal, notes, client, result } = served;
  const versionId = result?.headers?.['x-amz-version-id'];
  const isData = isDataEvent(served);
  return {
    eventVersion: '1.09',
    userIdentity: {
      type: IDENTITY_TYPES[principal.kind],
      ...(principal.kind === 'anonymous'
        ? { principalId: '', accountId: 'anonymous' }
        : {
            principalId: principal.userId,
            arn: principal.arn,
            accountId: principal.accountId,
            userName: principal.userName ?? undefined,
          }),
    },
    eventTime: isoSeconds(timeMs),
    eventSource: `${notes.service ?? 's3'}.amazonaws.com`,
    eventName: served.operation,
    awsRegion: region,
    sourceIPAddress: client.sourceIp,
    userAgent: head.headers.get('user-agent')?.slice(0, 1_024),
    errorCode: notes.errorCode,
    requestParameters: notes.parameters ?? parametersOf(served),
    responseElements: versionId === undefined ? null : { 'x-amz-version-id': versionId },
    additionalEventData: {
      httpStatusCode: result?.status,
      bytesTransferredIn: served.receivedBytes,
      bytesTransferredOut: served.sentBytes,
      ...(notes.others && listedObjects(notes.others)),
    },
    requestID: served.requestId,
    eventID: eventId,
    readOnly: isReadOnly(served),
    resources: resourcesOf(served, ownerId),
    eventType: 'AwsApiCall',
    managementEvent: !isData,
    recipientAccountId: ownerId ?? principal.accountId,
    eventCategory: isData ? 'Data' : 'Management',
    tlsDetails:
      client.tlsVersion === undefined
        ? undefined
        : { tlsVersion: `TLSv${client.tlsVersion}`, cipherSuite: client.cipher },
  };
}

/** A mutating admin call that was authenticated by the cluster secret, not by an access key. */
export interface PrivilegedCall {
  readonly operation: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly sourceIp: string | undefined;
  readonly errorCode: string | undefined;
}

export function privilegedEvent(call: PrivilegedCall & Omit<EventContext, 'ownerId'>): object {
  return {
    eventVersion: '1.09',
    userIdentity: { type: 'ClusterSecret' },
    eventTime: isoSeconds(call.timeMs),
    eventSource: 'admin.amazonaws.com',
    eventName: call.operation,
    awsRegion: call.region,
    sourceIPAddress: call.sourceIp,
    errorCode: call.errorCode,
    requestParameters: call.parameters,
    responseElements: null,
    eventID: call.eventId,
    readOnly: false,
    eventType: 'AwsApiCall',
    managementEvent: true,
    eventCategory: 'Management',
  };
}

/** Truncates an audit event's object list: an event too large to deliver would block later ones. */
function listedObjects(all: readonly TouchedObject[]): object {
  let sizeBytes = 0;
  const objects = all.filter(
    (each) => (sizeBytes += Buffer.byteLength(JSON.stringify(each))) <= OBJECTS_BYTES_MAX,
  );
  return { objects, omittedObjects: all.length - objects.length };
}

function parametersOf(served: ServedRequest): object {
  const { head, notes } = served;
  return {
    bucketName: head.bucket ?? undefined,
    Host: head.headers.get('host'),
    key: notes.key ?? head.key ?? undefined,
    ...Object.fromEntries(PARAMETERS.map((name) => [name, head.query.get(name)])),
    ...Object.fromEntries(HEADERS.map((name) => [name, head.headers.get(name)])),
    document: isDataEvent(served)
      ? undefined
      : notes.document?.toString('utf8', 0, DOCUMENT_BYTES_MAX),
  };
}

function resourcesOf(
  { head, notes }: ServedRequest,
  accountId: string | undefined,
): readonly object[] | undefined {
  if (head.bucket === null) return undefined;
  const key = notes.key ?? head.key;
  const bucket = { accountId, type: 'AWS::S3::Bucket', ARN: `arn:aws:s3:::${head.bucket}` };
  return key === null
    ? [bucket]
    : [{ type: 'AWS::S3::Object', ARN: `${bucket.ARN}/${key}` }, bucket];
}
