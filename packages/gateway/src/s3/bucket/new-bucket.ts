import type { Random } from '@azimuth/common';
import type { AccountDirectory } from '@azimuth/iam';
import {
  requestsBucketLock,
  BUCKET_TAG_LIMIT,
  childrenOf,
  childText,
  DEFAULT_CONFIGURATIONS,
  invalidArgument,
  isOwnerOnly,
  isPublicAcl,
  onlyChild,
  parseObjectOwnership,
  parseTagSet,
  parseXml,
  requireRoot,
  S3Error,
  unimplementedElement,
} from '@azimuth/s3-protocol';
import type { BucketConfigurations, Headers, ObjectOwnership } from '@azimuth/s3-protocol';

import { grantsOf, parseAclHeaders } from '../acl/acl-headers';

const BUCKET_ID_BYTES = 16;

/** Builds the arguments of the `CreateBucket` metadata command, with a new bucket id. */
export function newBucketOf(
  { name, owner }: { readonly name: string; readonly owner: string },
  configurations: Partial<BucketConfigurations>,
  random: Random,
) {
  return {
    name,
    bucketId: random.bytes(BUCKET_ID_BYTES).toString('hex'),
    owner,
    versioning: 'object-lock' in configurations ? 'enabled' : 'unversioned',
    configurations: Object.fromEntries(
      Object.entries(configurations).map(([kind, value]) => [kind, JSON.stringify(value)]),
    ),
  } as const;
}

/**
 * The configurations of a new bucket: the defaults, unless the request says otherwise.
 *
 * @param owner canonical id of the account that creates the bucket.
 * @throws S3Error NotImplemented, InvalidArgument, InvalidBucketAclWithObjectOwnership,
 *   InvalidBucketAclWithBlockPublicAccessError, and the errors of parsing ACL headers.
 */
export function firstConfigurations(
  headers: Headers,
  owner: string,
  accounts: AccountDirectory,
): Partial<BucketConfigurations> {
  refuseUnimplemented(headers);
  const ownership = parseOwnershipHeader(headers);
  const lock = requestsBucketLock(headers) ? { 'object-lock': { rule: null } } : {};
  const configurations = { ...DEFAULT_CONFIGURATIONS, ownership, ...lock };
  const requested = parseAclHeaders(headers, 'bucket', accounts);
  if (requested === null) return configurations;
  const acl = grantsOf(requested, { resource: 'bucket', owner, bucketOwner: owner });
  if (isOwnerOnly(acl.grants, owner)) return configurations;
  if (ownership === 'BucketOwnerEnforced') {
    throw new S3Error('InvalidBucketAclWithObjectOwnership');
  }
  if (isPublicAcl(acl)) throw new S3Error('InvalidBucketAclWithBlockPublicAccessError');
  return { ...configurations, acl };
}

function parseOwnershipHeader(headers: Headers): ObjectOwnership {
  const name = 'x-amz-object-ownership';
  const text = headers.get(name) ?? '';
  if (text === '') return DEFAULT_CONFIGURATIONS.ownership;
  const ownership = parseObjectOwnership(text);
  if (ownership === null)
    throw invalidArgument('Invalid x-amz-object-ownership header', name, text);
  return ownership;
}

/** Refuses features that buckets do not support yet. We must not ignore them silently. */
function refuseUnimplemented(headers: Headers): void {
  const namespace = headers.get('x-amz-bucket-namespace') ?? 'global';
  if (namespace !== 'global') {
    throw new S3Error('NotImplemented', { Header: 'x-amz-bucket-namespace' });
  }
}

/** Elements that only directory buckets use. */
const NOT_IMPLEMENTED_ELEMENTS = ['Location', 'Bucket'];

/**
 * Checks `CreateBucketConfiguration`, and returns its tags; null without tags. A bucket is always
 * in the region of the cluster, which is also the default.
 *
 * @param region null ignores the `LocationConstraint`
 * @throws S3Error MalformedXML, NotImplemented, InvalidTag, BadRequest,
 *   IllegalLocationConstraintException, InvalidLocationConstraint.
 */
export function parseBucketDocument(
  document: Buffer,
  region: string | null,
): BucketConfigurations['tagging'] | null {
  if (document.byteLength === 0) return null;
  const root = requireRoot(parseXml(document), 'CreateBucketConfiguration');
  const children = childrenOf(root, ['LocationConstraint', 'Tags', ...NOT_IMPLEMENTED_ELEMENTS]);
  for (const { name } of children) {
    if (!NOT_IMPLEMENTED_ELEMENTS.includes(name)) continue;
    throw unimplementedElement(name, 'The element is for directory buckets.');
  }
  if (region !== null) checkLocation(childText(root, 'LocationConstraint')?.trim() ?? '', region);
  const tags = onlyChild(root, 'Tags');
  if (tags === null || childrenOf(tags, ['Tag']).length === 0) return null;
  return parseTagSet(tags, BUCKET_TAG_LIMIT);
}

function checkLocation(constraint: string, region: string): void {
  if (constraint === '' || constraint === region) return;
  if (/^[a-z]{2}(?:-[a-z]+)+-\d+$/.test(constraint)) {
    const message =
      `The ${constraint} location constraint is incompatible for the region specific ` +
      'endpoint this request was sent to.';
    throw new S3Error('IllegalLocationConstraintException', {}, { message });
  }
  throw new S3Error('InvalidLocationConstraint', { LocationConstraint: constraint });
}
