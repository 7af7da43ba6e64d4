/**
 * The lines of server access logs (I-6). Pure.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/LogFormat.html
 */
import { lookUp } from '@azimuth/common';
import type { BucketRecord, VersionEvent, VersionEventKind } from '@azimuth/records';
import { encodeKey } from '@azimuth/s3-protocol';
import type { TouchedObject } from '@azimuth/s3-protocol';

import { withoutSecrets } from '../served-request';
import type { ServedRequest } from '../served-request';

const FIELDS = [
  'owner',
  'bucket',
  'time',
  'ip',
  'requester',
  'requestId',
  'operation',
  'key',
  'uri',
  'status',
  'errorCode',
  'sentBytes',
  'sizeBytes',
  'totalMs',
  'turnAroundMs',
  'referer',
  'userAgent',
  'versionId',
  'hostId',
  'signature',
  'cipher',
  'authentication',
  'host',
  'tls',
  'accessPoint',
  'aclRequired',
] as const;
const QUOTED: readonly string[] = ['uri', 'referer', 'userAgent'];
const FIELD_LENGTH_MAX = 8_192;

export type LogEntry = Readonly<
  Partial<Record<(typeof FIELDS)[number], string | number | null | undefined>>
>;

/** Maps a query parameter to RESOURCE in the logged `REST.METHOD.RESOURCE`. First match wins. */
const RESOURCES = Object.entries({
  uploadId: 'UPLOAD',
  delete: 'MULTI_OBJECT_DELETE',
  versions: 'BUCKETVERSIONS',
  policy: 'BUCKETPOLICY',
  logging: 'LOGGING_STATUS',
  attributes: 'OBJECT_ATTRIBUTES',
  'object-lock': 'OBJECT_LOCK_CONFIGURATION',
  ...Object.fromEntries(
    [
      'abac',
      'accelerate',
      'acl',
      'analytics',
      'cors',
      'default-storage-class',
      'encryption',
      'intelligent-tiering',
      'inventory',
      'legal-hold',
      'lifecycle',
      'location',
      'metrics',
      'notification',
      'ownershipControls',
      'policyStatus',
      'publicAccessBlock',
      'replication',
      'requestPayment',
      'restore',
      'retention',
      'tagging',
      'uploads',
      'versioning',
      'website',
    ].map((name) => [name, name.replace(/-|(?=[A-Z])/g, '_').toUpperCase()]),
  ),
});
const AUTHENTICATIONS = {
  'REST-HEADER': 'AuthHeader',
  'REST-QUERY-STRING': 'QueryString',
  POST: null,
};

/** Formats one log line, escaped so that no client value can end its field or line. */
export function formatLogLine(bucket: BucketRecord, timeMs: number, entry: LogEntry): string {
  const [, day, month, year, time] = new Date(timeMs).toUTCString().split(' ');
  const fields = FIELDS.slice(3).map((name) => {
    const value = String(entry[name] ?? '').slice(0, FIELD_LENGTH_MAX) || '-';
    if (name === 'key') return encodeKey(Buffer.from(value).toString());
    return QUOTED.includes(name)
      ? `"${value.replace(/[^ !#-[\]-~]/g, escaped)}"`
      : value.replace(/[^!#-~]/g, escaped);
  });
  return `${bucket.owner} ${bucket.name} [${day}/${month}/${year}:${time} +0000] ${fields.join(' ')}\n`;
}

function escaped(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}

export function entryOfRequest(served: ServedRequest, hostId: string): LogEntry {
  const { head, request, notes, result } = served;
  return {
    operation: operationOf(served),
    key: notes.key ?? head.key,
    uri: `${head.method} ${withoutSecrets(request.url ?? '')} HTTP/${request.httpVersion}`,
    status: result?.status,
    errorCode: notes.errorCode,
    sentBytes: served.sentBytes || null,
    sizeBytes: notes.sizeBytes ?? sizeInResponse(served),
    totalMs: Math.round(served.durationMs),
    turnAroundMs: Math.round(served.turnAroundMs),
    referer: withoutSecrets(head.headers.get('referer') ?? ''),
    userAgent: head.headers.get('user-agent'),
    versionId: head.query.get('versionId'),
    ...senderFields(served, hostId),
  };
}

/** The extra log entry for a copy source, or for one key of DeleteObjects (I-7). */
export function entryOfObject(
  served: ServedRequest,
  object: TouchedObject,
  hostId: string,
): LogEntry {
  const operation =
    served.operation === 'DeleteObjects' ? 'BATCH.DELETE.OBJECT' : `${operationOf(served)}_GET`;
  return {
    operation,
    status: served.result?.status,
    errorCode: served.notes.errorCode,
    ...object,
    ...senderFields(served, hostId),
  };
}

const TRANSITIONS: Readonly<Record<string, string>> = {
  STANDARD_IA: '_SIA',
  ONEZONE_IA: '_ZIA',
  INTELLIGENT_TIERING: '_INT',
  GLACIER_IR: '_GIR',
  DEEP_ARCHIVE: '_GDA',
};

/** The log entry for a lifecycle action; null for any other event. */
export function entryOfEvent(change: VersionEvent): LogEntry | null {
  const { event, cause, key, versionId, details } = change;
  const operations: Partial<Record<VersionEventKind, string>> = {
    deleted: 'S3.EXPIRE.OBJECT',
    'marker-created': 'S3.CREATE.DELETEMARKER',
    transitioned: `S3.TRANSITION${lookUp(TRANSITIONS, details?.storageClass ?? '') ?? ''}.OBJECT`,
  };
  const operation = operations[event];
  if (cause !== 'lifecycle' || operation === undefined) return null;
  return { requester: 'AmazonS3', operation, key, versionId, sizeBytes: details?.sizeBytes };
}

function senderFields(
  { principal, signature, client, requestId, head }: ServedRequest,
  hostId: string,
): LogEntry {
  return {
    ip: client.sourceIp,
    requester:
      principal.kind === 'anonymous'
        ? null
        : principal.kind === 'root'
          ? principal.canonicalId
          : principal.arn,
    requestId,
    hostId,
    signature: signature && (signature.version === 'AWS' ? 'SigV2' : 'SigV4'),
    cipher: client.cipher,
    authentication: signature && AUTHENTICATIONS[signature.type],
    host: head.headers.get('host'),
    tls: client.tlsVersion === undefined ? null : `TLSv${client.tlsVersion}`,
  };
}

function operationOf({ operation, head: { method, key, query, headers } }: ServedRequest): string {
  if (operation === 'Website') return `WEBSITE.${method}.OBJECT`;
  if (method === 'OPTIONS') return 'REST.OPTIONS.PREFLIGHT';
  const isObject = key !== null || operation === 'PostObject';
  const resource =
    RESOURCES.find(([name]) => query.has(name))?.[1] ?? (isObject ? 'OBJECT' : 'BUCKET');
  if (resource === 'TAGGING' && isObject) return `REST.${method}.OBJECT_TAGGING`;
  if (method !== 'PUT' || !['OBJECT', 'UPLOAD'].includes(resource))
    return `REST.${method}.${resource}`;
  return `REST.${headers.has('x-amz-copy-source') ? 'COPY' : 'PUT'}.${resource.replace('UPLOAD', 'PART')}`;
}

function sizeInResponse({ result, operation }: ServedRequest): string | number | undefined {
  if (
    result === null ||
    result.status >= 300 ||
    !['GetObject', 'HeadObject', 'Website'].includes(operation)
  )
    return undefined;
  const { headers = {}, body } = result;
  return (
    headers['content-range']?.split('/')[1] ??
    (body?.kind === 'bytes' ? body.sizeBytes : headers['content-length'])
  );
}
