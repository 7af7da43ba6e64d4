import { admissionTimeout, FairSemaphore, required } from '@azimuth/common';
import { requiredAccess, senderOf } from '@azimuth/iam';
import { decisionOn, newObjectTarget, objectTarget, storeVersion } from '@azimuth/objects';
import type { ContentSource, ObjectLocation, StoredVersion } from '@azimuth/objects';
import {
  checkHeaders,
  invalidArgument,
  parseBoundary,
  plainDocument,
  PostFormReader,
  PulledSource,
  S3Error,
  textElement,
} from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

import { withoutIgnoredAcl } from '../../acl/ignored-acl';
import { requireBucket, requireWritableObject, uploadedVersion } from '../../bucket-access';
import {
  checksumResponseHeaders,
  parseExpectedDigests,
  parseObjectAlgorithm,
  verifyDigests,
} from '../../checksums/checksum-headers';
import { encryptionHeaders } from '../../headers/encryption-headers';
import { expirationHeaders } from '../../headers/lifecycle-headers';
import { quoteEtag } from '../../headers/object-headers';
import { parseWritePrecondition } from '../../headers/precondition';
import { parseAttributes } from '../../headers/version-attributes';
import type { Operation, OperationContext } from '../../operation';
import { objectUrl } from '../../request';
import type { S3Request } from '../../request';
import { newVersionOf } from '../write/new-object';
import { writeFormFile } from './form-file';
import {
  headersOfForm,
  passRest,
  readFields,
  refuseOutsideForm,
  requireFormKey,
  signedPolicyOf,
} from './post-fields';
import type { FormFields } from './post-fields';
import { checkPostPolicy, parsePostPolicy } from './post-policy';
import type { FileSizeRange } from './post-policy';

/** Maximum concurrent form (POST) uploads. Each may buffer about 1 MiB of its file. */
const FORMS_IN_FLIGHT_MAX = 96;
const FORMS_SHARE_MAX = 2 / 3;
/** Limit on queued form uploads per access key. Each holds its fields in memory. */
const FORMS_WAITING_MAX = 256;

export function formUploadLimiter(): FairSemaphore {
  return new FairSemaphore({
    permits: FORMS_IN_FLIGHT_MAX,
    share: FORMS_SHARE_MAX,
    waitingMax: FORMS_WAITING_MAX,
  });
}

/**
 * Uploads from an HTML form, whose fields carry the credentials and the object's attributes.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/RESTObjectPOST.html
 */
export const postObject: Operation = {
  name: 'PostObject',
  isStreamed: true,

  async handle(request, context) {
    // Parse this first, so that "not a form" takes precedence over the Authorization error below.
    const boundary = parseBoundary(request.headers.get('content-type'));
    if (request.principal.kind !== 'anonymous') {
      throw invalidArgument(
        'Only one auth mechanism allowed; a POST form is signed by its fields',
        'Authorization',
        '',
      );
    }
    const requestBytes = request.body.sizeBytes;
    if (requestBytes === null) throw new S3Error('MissingContentLength');
    await requireBucket(request, context);
    const source = new PulledSource(request.body.source);
    try {
      const form = new PostFormReader(source, boundary);
      const fields = await readFields(form);
      const upload = await authorizeUpload(fields, request, context);
      const sender = senderOf(upload.request.principal, upload.location.bucket);
      const timeout = admissionTimeout('formsInFlightMax', context.clock);
      const write = () => store(form, upload, requestBytes, context);
      return await context.formUploads.run(write, sender, 1, request.signal, timeout);
    } finally {
      await source.close();
    }
  },
};

interface Upload {
  /** The PutObject request that is equivalent to the form. */
  readonly request: S3Request;
  readonly location: ObjectLocation;
  readonly range: FileSizeRange;
  readonly fields: FormFields;
}

/** Checks the sender and the permissions, before the file is read. */
async function authorizeUpload(
  fields: FormFields,
  request: S3Request,
  context: OperationContext,
): Promise<Upload> {
  const key = requireFormKey(fields);
  request.notes.key = key;
  const headers = headersOfForm(fields, request.headers);
  const sender = request.authenticateForm({ signed: signedPolicyOf(fields), headers });
  const range = checkPolicy(fields, request, context);
  checkHeaders('PostObject', headers);
  const put: S3Request = { ...request, ...sender, key, headers, query: new Map() };
  const location = await requireWritableObject(put, context);
  const { signal } = request;
  const decision = decisionOn(() => location, { versionId: null, signal }, context);
  const needed = requiredAccess('PutObject', withoutIgnoredAcl(put, location.bucket, context));
  for (const { action, isNew = false, conditions } of needed) {
    await decision.require((object) => {
      const target = isNew ? newObjectTarget(location) : objectTarget(location, null, object);
      return sender.access.require(action, target, conditions);
    });
  }
  refuseOutsideForm(request.headers, headers);
  return { request: { ...put, decision }, location, range, fields };
}

/** Enforces the form's POST policy, if any, and returns the allowed file size range. */
function checkPolicy(
  fields: FormFields,
  request: S3Request,
  { clock }: OperationContext,
): FileSizeRange {
  const bucket = required(request.bucket, 'bucket name');
  const policy = fields.get('policy');
  // A POST policy must have a condition for every form field. We add `bucket` to the fields, so
  // that a policy that does not restrict the bucket is rejected.
  const range =
    policy === undefined
      ? { minBytes: 0, maxBytes: Number.MAX_SAFE_INTEGER }
      : checkPostPolicy(
          parsePostPolicy(policy),
          new Map([...fields, ['bucket', bucket]]),
          clock.wallMs(),
        );
  const named = fields.get('bucket');
  if (named !== undefined && named !== bucket) {
    const message = 'The bucket field of the form names another bucket.';
    throw new S3Error('AccessDenied', { BucketName: named }, { message });
  }
  return range;
}

async function store(
  form: PostFormReader,
  upload: Upload,
  requestBytes: number,
  context: OperationContext,
): Promise<S3Response> {
  const { request, location, range } = upload;
  const given = parseAttributes(request.headers);
  const expected = parseExpectedDigests(request);
  const source: ContentSource = {
    write: (dataPath, options) =>
      writeFormFile(form, { requestBytes, range }, options, { ...context, dataPath }),
    async check(digests) {
      await passRest(form);
      verifyDigests(expected, digests, new Map());
    },
  };
  const version = {
    source,
    ...newVersionOf(given, location, request, context),
    algorithm: parseObjectAlgorithm(request.headers, expected.checksum?.algorithm),
    precondition: parseWritePrecondition(request.headers),
  };
  return respond(upload, await storeVersion(location, version, request, context), context);
}

function respond(
  { fields, request, location }: Upload,
  stored: StoredVersion,
  context: OperationContext,
): S3Response {
  const { bucket, key } = location;
  const etag = quoteEtag(stored.etag);
  const url = objectUrl(request, key);
  const headers: Record<string, string> = {
    etag,
    location: url,
    ...checksumResponseHeaders(stored.checksum),
    ...encryptionHeaders(stored, request.headers),
    ...uploadedVersion(bucket, stored.versionId),
    ...expirationHeaders(bucket, stored, context),
  };
  const redirect = redirectOf(fields, { bucket: bucket.name, key, etag });
  if (redirect !== null) return { status: 303, headers: { ...headers, location: redirect } };
  switch (fields.get('success_action_status')) {
    case '200':
      return { status: 200, headers };
    case '201': {
      const document = plainDocument('PostResponse', [
        textElement('Location', url),
        textElement('Bucket', bucket.name),
        textElement('Key', key),
        textElement('ETag', etag),
      ]);
      return { status: 201, headers, body: { kind: 'xml', document } };
    }
    default:
      return { status: 204, headers };
  }
}

/** Returns the form's success redirect URL, or null if it is absent or invalid, as in AWS. */
function redirectOf(
  fields: FormFields,
  result: Readonly<Record<'bucket' | 'key' | 'etag', string>>,
): string | null {
  const field = fields.get('success_action_redirect') ?? fields.get('redirect') ?? '';
  if (!/^https?:\/\//i.test(field) || !URL.canParse(field)) return null;
  const address = new URL(field);
  for (const [name, value] of Object.entries(result)) address.searchParams.append(name, value);
  return address.href;
}
