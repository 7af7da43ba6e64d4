import { groupBy } from '@azimuth/common';
import { COPY_SOURCE_HEADER, invalidArgument, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

type Scope = 'service' | 'account' | 'tags' | 'bucket' | 'object';

/**
 * The method, scope and subresource (a query parameter such as `acl`) that select an operation. A
 * route without a subresource takes the requests that no other route of its method takes.
 */
interface Route {
  readonly operation: string;
  readonly method: string;
  readonly scope: Scope;
  /** Empty for a route without a subresource. */
  readonly subresource: string;
  readonly header?: string;
  /** A query parameter that must be present for this route to match. */
  readonly parameter?: string;
  /** Query parameters whose absence makes a matched request invalid. */
  readonly required?: readonly string[];
}

type Methods = Readonly<Record<string, string>>;

const getPut = (name: string): Methods => ({ GET: `Get${name}`, PUT: `Put${name}` });
const getPutDelete = (name: string): Methods => ({ ...getPut(name), DELETE: `Delete${name}` });

const BUCKET_SUBRESOURCES: Readonly<Record<string, Methods>> = {
  '': {
    PUT: 'CreateBucket',
    HEAD: 'HeadBucket',
    DELETE: 'DeleteBucket',
    GET: 'ListObjects',
    POST: 'PostObject',
  },
  abac: getPut('BucketAbac'),
  accelerate: getPut('BucketAccelerateConfiguration'),
  acl: getPut('BucketAcl'),
  cors: getPutDelete('BucketCors'),
  'default-storage-class': getPut('BucketDefaultStorageClass'),
  delete: { POST: 'DeleteObjects' },
  encryption: getPutDelete('BucketEncryption'),
  events: { GET: 'ListenBucketNotification' },
  lifecycle: { ...getPut('BucketLifecycleConfiguration'), DELETE: 'DeleteBucketLifecycle' },
  'list-type': { GET: 'ListObjectsV2' },
  location: { GET: 'GetBucketLocation' },
  logging: getPut('BucketLogging'),
  metadataAnnotationTable: { PUT: 'UpdateBucketMetadataAnnotationTableConfiguration' },
  metadataConfiguration: {
    GET: 'GetBucketMetadataConfiguration',
    POST: 'CreateBucketMetadataConfiguration',
    DELETE: 'DeleteBucketMetadataConfiguration',
  },
  metadataInventoryTable: { PUT: 'UpdateBucketMetadataInventoryTableConfiguration' },
  metadataJournalTable: { PUT: 'UpdateBucketMetadataJournalTableConfiguration' },
  metadataTable: {
    GET: 'GetBucketMetadataTableConfiguration',
    POST: 'CreateBucketMetadataTableConfiguration',
    DELETE: 'DeleteBucketMetadataTableConfiguration',
  },
  notification: getPut('BucketNotificationConfiguration'),
  'object-lock': getPut('ObjectLockConfiguration'),
  ownershipControls: getPutDelete('BucketOwnershipControls'),
  policy: getPutDelete('BucketPolicy'),
  policyStatus: { GET: 'GetBucketPolicyStatus' },
  publicAccessBlock: getPutDelete('PublicAccessBlock'),
  replication: getPutDelete('BucketReplication'),
  requestPayment: getPut('BucketRequestPayment'),
  session: { GET: 'CreateSession' },
  tagging: getPutDelete('BucketTagging'),
  uploads: { GET: 'ListMultipartUploads' },
  versioning: getPut('BucketVersioning'),
  versions: { GET: 'ListObjectVersions' },
  website: getPutDelete('BucketWebsite'),
};

/** Configurations that a bucket can have several of, each with an id. GET without id lists them. */
const IDENTIFIED_CONFIGURATIONS: Readonly<Record<string, string>> = {
  analytics: 'Analytics',
  'intelligent-tiering': 'IntelligentTiering',
  inventory: 'Inventory',
  metrics: 'Metrics',
};

const OBJECT_SUBRESOURCES: Readonly<Record<string, Methods>> = {
  '': { PUT: 'PutObject', GET: 'GetObject', HEAD: 'HeadObject', DELETE: 'DeleteObject' },
  acl: getPut('ObjectAcl'),
  annotation: {
    GET: 'ListObjectAnnotations',
    PUT: 'PutObjectAnnotation',
    DELETE: 'DeleteObjectAnnotation',
  },
  attributes: { GET: 'GetObjectAttributes' },
  encryption: { PUT: 'UpdateObjectEncryption' },
  'legal-hold': getPut('ObjectLegalHold'),
  part: { GET: 'GetPart' },
  renameObject: { PUT: 'RenameObject' },
  restore: { POST: 'RestoreObject' },
  retention: getPut('ObjectRetention'),
  select: { POST: 'SelectObjectContent' },
  tagging: getPutDelete('ObjectTagging'),
  torrent: { GET: 'GetObjectTorrent' },
  uploadId: { GET: 'ListParts', POST: 'CompleteMultipartUpload', DELETE: 'AbortMultipartUpload' },
  uploads: { POST: 'CreateMultipartUpload' },
};

const PART_PARAMETERS = ['uploadId', 'partNumber'] as const;

type Needs = Pick<Route, 'header' | 'parameter' | 'required'>;

function routesOf(scope: Scope, table: Readonly<Record<string, Methods>>, needs?: Needs): Route[] {
  return Object.entries(table).flatMap(([subresource, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      operation,
      method,
      scope,
      subresource,
      ...needs,
    })),
  );
}

function identifiedRoutes([subresource, kind]: readonly [string, string]): Route[] {
  const name = `Bucket${kind}Configuration`;
  return [
    ...routesOf('bucket', { [subresource]: { GET: `Get${name}` } }, { parameter: 'id' }),
    ...routesOf('bucket', { [subresource]: { ...getPutDelete(name), GET: `List${name}s` } }),
  ];
}

/** Routes part uploads, even without `uploadId`: as a PutObject, one would replace the object. */
function partRoutes(PUT: string, needs?: Needs): Route[] {
  const table = { uploadId: { PUT }, partNumber: { PUT } };
  return routesOf('object', table, { ...needs, required: PART_PARAMETERS });
}

/** All routes. When two match, the first one wins. */
export const ROUTES: readonly Route[] = [
  ...routesOf('service', { '': { GET: 'ListBuckets' }, events: { GET: 'ListenNotification' } }),
  ...routesOf(
    'service',
    { '': { POST: 'WriteGetObjectResponse' } },
    { header: 'x-amz-request-route' },
  ),
  // S3 Control API routes.
  ...routesOf('account', { '': getPutDelete('AccountPublicAccessBlock') }),
  ...routesOf('tags', {
    '': { GET: 'ListTagsForResource', POST: 'TagResource', DELETE: 'UntagResource' },
  }),
  ...routesOf('bucket', BUCKET_SUBRESOURCES),
  ...Object.entries(IDENTIFIED_CONFIGURATIONS).flatMap(identifiedRoutes),
  ...routesOf('object', { '': { PUT: 'CopyObject' } }, { header: COPY_SOURCE_HEADER }),
  ...routesOf(
    'object',
    { annotation: { GET: 'GetObjectAnnotation' } },
    { parameter: 'annotationName' },
  ),
  ...routesOf('object', OBJECT_SUBRESOURCES),
  ...partRoutes('UploadPartCopy', { header: COPY_SOURCE_HEADER }),
  ...partRoutes('UploadPart'),
];

/** Scope and subresource, such as `object uploadId` → their routes. */
const ROUTES_BY_TARGET = groupBy(ROUTES, ({ scope, subresource }) => `${scope} ${subresource}`);

/** The only subresources that a request may combine: `uploadId` and `partNumber`. */
const PAIRED: ReadonlySet<string> = new Set(PART_PARAMETERS);

/** Optional query parameters, by resource type or subresource, for `refuseUnknownParameters`. */
const PARAMETERS = new Map<string, readonly string[]>([
  ['object', ['versionId']],
  ['tags', ['tagKeys']],
  ['part', PART_PARAMETERS],
  ['annotation', ['annotationName']],
  ['select', ['select-type']],
  ...Object.keys(IDENTIFIED_CONFIGURATIONS).map((name) => [name, ['id']] as const),
]);

/** Query parameters accepted when reading a multipart upload: ListParts' own and cache busters. */
const READS_UPLOAD = /^(?:max-parts|part-number-marker|encoding-type|[_\d]+)$/;

/**
 * Query parameters that never select an operation: signatures, headers in presigned URLs, and `x-`
 * names, which S3 leaves to clients (S3 User Guide, "Server access log format").
 */
const SELECTS_NOTHING =
  /^(?:(?:x|if|response)-|(?:awsaccesskeyid|signature|expires|cache-control|content-(?:disposition|encoding|language|md5|type))$)/i;

/**
 * Returns the name of the operation that a request asks for, supported or not. Query parameters
 * of a read that do not select an API (`x-id`, `versionId`, `prefix`) are left to the operation.
 *
 * @throws S3Error MethodNotAllowed, InvalidArgument for a combination that has no meaning,
 *   NotImplemented for the rest of S3 Control, and for an unknown parameter (G-16).
 */
export function routeRequest(head: RequestHead): string {
  const scope = scopeOf(head);
  const subresource = selectSubresource(head, scope);
  const routes = ROUTES_BY_TARGET.get(`${scope} ${subresource}`) ?? [];
  const route = routes.find((candidate) => matches(candidate, head));
  if (route === undefined) throw methodNotAllowed(head.method, scope, routes);
  refuseUnknownParameters(route, head);
  for (const name of route.required ?? []) {
    if (!head.query.has(name)) {
      const message = `This operation does not accept ${subresource} without ${name}`;
      throw invalidArgument(message, subresource, head.query.get(subresource) ?? '');
    }
  }
  if (subresource === 'list-type' && head.query.get('list-type') !== '2') {
    throw invalidArgument(
      'Invalid List Type Specified in URL',
      'list-type',
      head.query.get('list-type') ?? '',
    );
  }
  return route.operation;
}

/**
 * Rejects unknown query parameters (G-16), which may select an S3 operation that we lack. If they
 * were ignored, a PUT or DELETE would overwrite or delete the object, and a GET with `uploadId`
 * would run as ListParts. All other GETs and HEADs are exempt, because clients add cache busters.
 */
function refuseUnknownParameters(route: Route, { method, query }: RequestHead): void {
  const { scope, subresource, required = [] } = route;
  const isRead = method === 'GET' || method === 'HEAD';
  if (isRead && (scope !== 'object' || !query.has('uploadId'))) return;
  const known = [
    subresource,
    ...required,
    ...(PARAMETERS.get(subresource) ?? []),
    ...(PARAMETERS.get(scope) ?? []),
  ];
  for (const name of query.keys()) {
    if (known.includes(name) || SELECTS_NOTHING.test(name)) continue;
    if (isRead && READS_UPLOAD.test(name)) continue;
    const message = `This server implements no such operation with the parameter ${name}.`;
    throw new S3Error('NotImplemented', { Parameter: name }, { message });
  }
}

function scopeOf({ control, bucket, key }: RequestHead): Scope {
  if (control === 'other') {
    const message =
      'Of S3 Control this server implements the Block Public Access of accounts and the tags of ' +
      'buckets.';
    throw new S3Error('NotImplemented', {}, { message });
  }
  if (control !== null) return control;
  if (bucket === null) return 'service';
  return key === null ? 'bucket' : 'object';
}

function selectSubresource(head: RequestHead, scope: Scope): string {
  let selected = '';
  if (head.query.size === 0) return selected;
  for (const name of head.query.keys()) {
    if (name === '' || !ROUTES_BY_TARGET.has(`${scope} ${name}`)) continue;
    if (name === 'partNumber' && head.method !== 'PUT') continue;
    if (name === 'uploadId' && head.query.has('part')) continue;
    if (selected === '' || (PAIRED.has(selected) && PAIRED.has(name))) {
      selected = name;
    } else {
      throw invalidArgument(
        `Conflicting query string parameters: ${selected}, ${name}`,
        'ResourceType',
        selected,
      );
    }
  }
  return selected;
}

function matches(route: Route, head: RequestHead): boolean {
  return (
    route.method === head.method &&
    (route.header === undefined || head.headers.has(route.header)) &&
    (route.parameter === undefined || head.query.has(route.parameter))
  );
}

export function notImplemented(operation: string, reason: string | null): S3Error {
  const message = `This server does not implement ${operation}${reason === null ? '' : `: ${reason}`}.`;
  return new S3Error('NotImplemented', { Operation: operation }, { message });
}

function methodNotAllowed(method: string, scope: Scope, routes: readonly Route[]): S3Error {
  const allow = [...new Set(routes.map((route) => route.method))].join(', ');
  return new S3Error(
    'MethodNotAllowed',
    { Method: method, ResourceType: scope.toUpperCase() },
    { headers: { allow } },
  );
}
