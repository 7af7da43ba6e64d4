import { requireVersion } from '@azimuth/objects';
import { versionIdOf } from '@azimuth/s3-protocol';

import { requireObject } from '../../bucket-access';
import { refuseEncryptionChoice, requireCustomerKey } from '../../headers/encryption-headers';
import { parseResponseOverrides } from '../../headers/object-headers';
import type { Operation } from '../../operation';
import { describeVersion, notModified } from './version-response';
import { mayBeInOneZone } from './zone-headers';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadObject.html */
export const headObject: Operation = {
  name: 'HeadObject',

  async handle(request, context) {
    const { headers, query } = request;
    const versionId = versionIdOf(query);
    const overrides = parseResponseOverrides(request);
    const location = await requireObject(request, context);

    // The data layout (`body`) costs an extra metadata read, so load it only if a header needs it.
    const withBody = query.has('partNumber');
    let version = await requireVersion(location, { versionId, withBody }, request, context);
    refuseEncryptionChoice(headers);
    if (version.body === null && mayBeInOneZone(version, context)) {
      version = await requireVersion(location, { versionId, withBody: true }, request, context);
    }
    const { head } = version;
    await requireCustomerKey(location, head, request, context);
    const read = { request, location, overrides };
    return notModified(head, read, context) ?? describeVersion(version, read, context);
  },
};
