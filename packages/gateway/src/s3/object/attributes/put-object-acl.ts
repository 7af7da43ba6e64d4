import { requireVersion, updateVersion } from '@azimuth/objects';
import type { VersionChange } from '@azimuth/objects';
import type { VersionHead } from '@azimuth/records';
import { ownershipOf, storedAcl, versionIdOf } from '@azimuth/s3-protocol';

import { ACL_BYTES_MAX, readRequestedAcl } from '../../acl/acl-change';
import { requireWritableObject, versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectAcl.html */
export const putObjectAcl: Operation = {
  name: 'PutObjectAcl',
  documentBytesMax: ACL_BYTES_MAX,

  async handle(request, context) {
    const location = await requireWritableObject(request, context);
    const { bucket } = location;
    const versionId = versionIdOf(request.query);
    const query = { versionId, describes: true };
    const { head } = await requireVersion(location, query, request, context);
    const aclFor = await readRequestedAcl(request, bucket, 'object', context);
    const changeOf = (found: VersionHead | null): VersionChange => {
      // The ACL depends on the version's owner, so pin the update to the version that we read
      // (V-23). That needs its `sequence` too, because a new version may reuse the id `null`.
      const { owner, sequence, ...version } = found ?? head;
      const acl = storedAcl(aclFor(owner), owner);
      return { versionId: version.versionId, sequence, acl };
    };
    // `BucketOwnerEnforced` disables ACLs: validate the request, but change nothing.
    const isEnforced = ownershipOf(bucket) === 'BucketOwnerEnforced';
    if (isEnforced) aclFor(bucket.owner);
    const changed = isEnforced
      ? head
      : await updateVersion(location, { versionId, changeOf }, request, context);
    return { status: 200, headers: versionIdHeader(bucket, changed.versionId) };
  },
};
