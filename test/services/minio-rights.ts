/** Sends the same requests to a store as each caller of `minio-users.ts`. */
import { S3 } from '@aws-sdk/client-s3';
import type { S3ServiceException } from '@aws-sdk/client-s3';

import { CALLERS, DOCS, SECRET, SHARED } from './minio-users';

export const ANONYMOUS = 'anonymous';

/** A store, and a client with the credentials of its root. */
export interface Store {
  readonly endpoint: string;
  readonly root: S3;
}

/** Creates the buckets that the requests need. It does not set `BUCKET_POLICY`. */
export async function addBuckets(root: S3): Promise<void> {
  for (const Bucket of [DOCS, SHARED])
    await root.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
}

const PLACES = [
  [DOCS, 'home/alice/'],
  [DOCS, 'secret/'],
  [SHARED, 'public/'],
  [SHARED, 'other/'],
] as const;

const Body = 'text';
const Tagging = 'team=blue';
const TAGS = { Tagging: { TagSet: [{ Key: 'team', Value: 'blue' }] } };
const inAnHour = () => new Date(Date.now() + 3_600_000);
const locked = () =>
  ({ ObjectLockMode: 'GOVERNANCE', ObjectLockRetainUntilDate: inAnHour() }) as const;

/** Requests by name. If one resolves to a string, that becomes part of its outcome. */
type Requests = Readonly<Record<string, (s3: S3) => Promise<unknown>>>;

async function objectRequests(root: S3, Bucket: string, Prefix: string): Promise<Requests> {
  const at = (name: string) => ({ Bucket, Key: Prefix + name });
  const fresh = async (name: string, more = {}) => {
    const { VersionId } = await root.putObject({ ...at(name), Body, Tagging, ...more });
    return { ...at(name), VersionId };
  };
  const read = await fresh('read', { ...locked(), ObjectLockLegalHoldStatus: 'OFF' });
  const changed = await fresh('changed');
  const { UploadId } = await root.createMultipartUpload(at('parts'));
  const CopySource = `${Bucket}/${read.Key}`;
  return {
    get: async (s3) => (await s3.getObject(at('read'))).Body?.transformToByteArray(),
    'get version': async (s3) => (await s3.getObject(read)).Body?.transformToByteArray(),
    head: (s3) => s3.headObject(at('read')),
    attributes: (s3) => s3.getObjectAttributes({ ...at('read'), ObjectAttributes: ['ETag'] }),
    'get acl': (s3) => s3.getObjectAcl(at('read')),
    put: (s3) => s3.putObject({ ...at('new'), Body }),
    'put with tags': (s3) => s3.putObject({ ...at('new'), Body, Tagging }),
    'put with acl': (s3) => s3.putObject({ ...at('new'), Body, ACL: 'private' }),
    'put with retention': (s3) => s3.putObject({ ...at('new'), Body, ...locked() }),
    copy: (s3) => s3.copyObject({ ...at('new'), CopySource }),
    'copy version': (s3) =>
      s3.copyObject({ ...at('new'), CopySource: `${CopySource}?versionId=${read.VersionId}` }),
    delete: (s3) => s3.deleteObject(at('new')),
    'delete version': async (s3) => s3.deleteObject(await fresh('old')),
    'delete versions': async (s3) => {
      const { Key, VersionId } = await fresh('old');
      const { Errors } = await s3.deleteObjects({
        Bucket,
        Delete: { Objects: [{ Key, VersionId }] },
      });
      if (Errors?.[0]) throw Object.assign(new Error(), { name: Errors[0].Code });
    },
    'delete locked version': async (s3) =>
      s3.deleteObject({ ...(await fresh('old', locked())), BypassGovernanceRetention: true }),
    list: (s3) => s3.listObjectsV2({ Bucket, Prefix: `${Prefix}read` }),
    'list versions': (s3) => s3.listObjectVersions({ Bucket, Prefix: `${Prefix}read` }),
    'get tags': (s3) => s3.getObjectTagging(at('read')),
    'get version tags': (s3) => s3.getObjectTagging(read),
    'put tags': (s3) => s3.putObjectTagging({ ...at('changed'), ...TAGS }),
    'put version tags': (s3) => s3.putObjectTagging({ ...changed, ...TAGS }),
    'delete version tags': (s3) => s3.deleteObjectTagging(changed),
    'get retention': (s3) => s3.getObjectRetention(read),
    'put retention': (s3) =>
      s3.putObjectRetention({
        ...changed,
        Retention: { Mode: 'GOVERNANCE', RetainUntilDate: inAnHour() },
      }),
    'get legal hold': (s3) => s3.getObjectLegalHold(read),
    'put legal hold': (s3) => s3.putObjectLegalHold({ ...changed, LegalHold: { Status: 'OFF' } }),
    'upload in parts': async (s3) => {
      const upload = {
        ...at('new'),
        UploadId: (await s3.createMultipartUpload(at('new'))).UploadId,
      };
      const { ETag } = await s3.uploadPart({ ...upload, PartNumber: 1, Body });
      const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
      return s3.completeMultipartUpload({ ...upload, MultipartUpload });
    },
    'list parts': (s3) => s3.listParts({ ...at('parts'), UploadId }),
    'abort upload': async (s3) => {
      const begun = await root.createMultipartUpload(at('parts'));
      return s3.abortMultipartUpload({ ...at('parts'), UploadId: begun.UploadId });
    },
  };
}

async function bucketRequests(root: S3, Bucket: string): Promise<Requests> {
  await root.putBucketTagging({ Bucket, ...TAGS });
  const Rules = [{ Status: 'Enabled' as const, Filter: { Prefix: 'x/' }, Expiration: { Days: 9 } }];
  const lifecycle = { Bucket, LifecycleConfiguration: { Rules } };
  await root.putBucketLifecycleConfiguration(lifecycle);
  const VersioningConfiguration = { Status: 'Enabled' } as const;
  return {
    'head bucket': (s3) => s3.headBucket({ Bucket }),
    'list all': (s3) => s3.listObjects({ Bucket, MaxKeys: 1 }),
    'list uploads': (s3) => s3.listMultipartUploads({ Bucket, MaxUploads: 1 }),
    location: (s3) => s3.getBucketLocation({ Bucket }),
    'get bucket acl': (s3) => s3.getBucketAcl({ Bucket }),
    'get versioning': (s3) => s3.getBucketVersioning({ Bucket }),
    'put versioning': (s3) => s3.putBucketVersioning({ Bucket, VersioningConfiguration }),
    'get bucket tags': (s3) => s3.getBucketTagging({ Bucket }),
    'put bucket tags': (s3) => s3.putBucketTagging({ Bucket, ...TAGS }),
    'get lifecycle': (s3) => s3.getBucketLifecycleConfiguration({ Bucket }),
    'put lifecycle': (s3) => s3.putBucketLifecycleConfiguration(lifecycle),
    'get lock': (s3) => s3.getObjectLockConfiguration({ Bucket }),
    'get notification': (s3) => s3.getBucketNotificationConfiguration({ Bucket }),
    'delete encryption': (s3) => s3.deleteBucketEncryption({ Bucket }),
  };
}

function serviceRequests(root: S3): Requests {
  const Bucket = 'rights-new';
  return {
    'list buckets': async (s3) =>
      (await s3.listBuckets()).Buckets?.map(({ Name }) => Name)
        .filter((name) => name === DOCS || name === SHARED)
        .join(),
    'create bucket': async (s3) => {
      await s3.createBucket({ Bucket, ACL: 'private' });
      await root.deleteBucket({ Bucket });
    },
    'delete bucket': async (s3) => {
      await root.createBucket({ Bucket });
      await s3.deleteBucket({ Bucket }).catch(async (error: unknown) => {
        await root.deleteBucket({ Bucket });
        throw error;
      });
    },
  };
}

/** A client for one of `CALLERS`, or for `ANONYMOUS`. */
export function clientOf(endpoint: string, caller: string): S3 {
  // Node sends one byte for each character of a header. Other clients send UTF-8.
  const accessKeyId = Buffer.from(caller).toString('latin1');
  return new S3({
    endpoint,
    region: 'us-east-1',
    maxAttempts: 1,
    // MinIO drops a connection after a denied GET, and does not announce it.
    requestHandler: { httpAgent: { keepAlive: false } },
    credentials: { accessKeyId, secretAccessKey: SECRET },
    ...(caller === ANONYMOUS && { signer: { sign: (request) => Promise.resolve(request) } }),
  });
}

/** `allowed`, `denied`, or the name of another error. Rejects when the store has not responded. */
export function outcomeOf(request: Promise<unknown>): Promise<string> {
  return request.then(
    (result) => (typeof result === 'string' ? `allowed ${result}` : 'allowed'),
    (error: unknown) => {
      const { name, $metadata } = error as Partial<S3ServiceException>;
      if ($metadata !== undefined && $metadata.httpStatusCode === undefined) throw error;
      // DeleteObjects returns 200, with a code for each key.
      const isRefused = name === 'AccessDenied' || name === 'InvalidAccessKeyId';
      return isRefused || $metadata?.httpStatusCode === 403 ? 'denied' : `${name}`;
    },
  );
}

/** Returns the outcomes by `CALLER: REQUEST in PLACE`. It writes to the buckets of `addBuckets`. */
export async function rightsIn(
  { endpoint, root }: Store,
  callers = [...CALLERS, ANONYMOUS],
): Promise<Map<string, string>> {
  const places = new Map([['the store', serviceRequests(root)]]);
  for (const bucket of [DOCS, SHARED]) places.set(bucket, await bucketRequests(root, bucket));
  for (const [bucket, prefix] of PLACES)
    places.set(`${bucket}/${prefix}`, await objectRequests(root, bucket, prefix));
  const rights = new Map<string, string>();
  for (const caller of callers) {
    const s3 = clientOf(endpoint, caller);
    await Promise.all(
      [...places].map(async ([place, requests]) => {
        for (const [name, send] of Object.entries(requests))
          rights.set(`${caller}: ${name} in ${place}`, await outcomeOf(send(s3)));
      }),
    );
    s3.destroy();
  }
  return rights;
}

/** Returns `CALLER: REQUEST in PLACE: BEFORE, now AFTER` for what differs. */
export function differences(before: Map<string, string>, after: Map<string, string>): string[] {
  return [...before]
    .filter(([name, outcome]) => after.get(name) !== outcome)
    .map(([name, outcome]) => `${name}: ${outcome}, now ${after.get(name)}`)
    .sort();
}

/** The lost rights: their lines in `differences`, and the notes of the import that report them. */
export const KNOWN_LOSSES = (
  [
    ['by-group: (?:put|copy|upload)', /^policy by-group: .*aws:groups/],
    ['no-list: list versions', /^policy no-list: .*listing of versions/],
    ['svc.usual: delete versions?', /^policy of service account svc.usual: .*cannot be deleted/],
    ['by-absent-value: delete versions', /^policy by-absent-value: .*DeleteObjects/],
    ['anonymous: put with acl', /^policy of bucket .*x-amz-acl/],
  ] as const
).map(([request, note]) => ({
  line: new RegExp(`^${request} .*: allowed, now (?:denied|AccessControlListNotSupported)$`),
  note,
}));
