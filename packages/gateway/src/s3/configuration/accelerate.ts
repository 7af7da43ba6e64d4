import {
  invalidRequest,
  parseXml,
  requireRoot,
  requireSetting,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';

import { configurationOperations } from './configuration-operation';

const ROOT = 'AccelerateConfiguration';

/**
 * Transfer Acceleration. The setting is stored, but has no effect: there are no edge locations.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketAccelerateConfiguration.html
 */
export const ACCELERATE_OPERATIONS = configurationOperations({
  name: 'BucketAccelerateConfiguration',
  configuration: 'accelerate',
  absent: () => xmlDocument(ROOT, []),
  render: (status) => xmlDocument(ROOT, [textElement('Status', status)]),

  parse(document, bucket) {
    const root = requireRoot(parseXml(document), ROOT);
    const status = requireSetting(root, 'Status', ['Enabled', 'Suspended']);
    if (bucket.name.includes('.')) {
      throw invalidRequest(
        'S3 Transfer Acceleration is not supported for buckets with periods (.) in their names',
      );
    }
    return status;
  },
});
