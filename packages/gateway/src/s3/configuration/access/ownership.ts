import {
  bucketConfiguration,
  element,
  isOwnerOnly,
  malformedXml,
  parseObjectOwnership,
  S3Error,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { ObjectOwnership } from '@azimuth/s3-protocol';

import { configurationOperations } from '../configuration-operation';
import { ANY_TEXT, elements, parseDocument } from '../element-shape';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketOwnershipControls.html */
export const OWNERSHIP_OPERATIONS = configurationOperations({
  name: 'BucketOwnershipControls',
  configuration: 'ownership',
  hasDelete: true,
  absent: 'OwnershipControlsNotFoundError',
  render: (ownership) =>
    xmlDocument('OwnershipControls', [
      element('Rule', [textElement('ObjectOwnership', ownership)]),
    ]),
  integrity: 'required',

  parse(document, bucket) {
    const ownership = parseOwnershipControls(document);
    const acl = bucketConfiguration(bucket, 'acl');
    // ACLs cannot be disabled while they grant to others, who would silently lose access (P-8).
    const hasGrants = acl !== null && !isOwnerOnly(acl.grants, bucket.owner);
    if (ownership === 'BucketOwnerEnforced' && hasGrants) {
      throw new S3Error('InvalidBucketAclWithObjectOwnership');
    }
    return ownership;
  },
});

function parseOwnershipControls(document: Buffer): ObjectOwnership {
  const shape = elements({ Rule: elements({ ObjectOwnership: ANY_TEXT }) });
  const root = parseDocument(document, 'OwnershipControls', shape);
  const ownership = parseObjectOwnership(textAt(root, 'Rule', 'ObjectOwnership') ?? '');
  if (ownership === null) throw malformedXml();
  return ownership;
}
