import { invalidRequest } from '@azimuth/s3-protocol';

import { configurationOperations, deleteOperation } from '../configuration-operation';
import { checkLifecycleRules } from './check-lifecycle-rules';
import { parseLifecycleRules, renderLifecycleRules } from './lifecycle-document';

const MINIMUM_SIZE = 'x-amz-transition-default-minimum-object-size';
/** Size limit of a lifecycle document: enough for a thousand rules. */
const DOCUMENT_BYTES_MAX = 1024 * 1024;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketLifecycleConfiguration.html */
const getAndPut = configurationOperations({
  name: 'BucketLifecycleConfiguration',
  configuration: 'lifecycle',
  absent: 'NoSuchLifecycleConfiguration',
  render: ({ rules }) => renderLifecycleRules(rules),
  documentBytesMax: DOCUMENT_BYTES_MAX,
  parse(document, _bucket, { headers }, { random }) {
    const minimumSize = headers.get(MINIMUM_SIZE) ?? 'all_storage_classes_128K';
    if (minimumSize !== 'all_storage_classes_128K' && minimumSize !== 'varies_by_storage_class') {
      throw invalidRequest(`Invalid TransitionDefaultMinimumObjectSize found: ${minimumSize}`);
    }
    const rules = parseLifecycleRules(document, random);
    checkLifecycleRules(rules);
    return { rules, minimumSize };
  },
  headersOf: ({ minimumSize }) => ({ [MINIMUM_SIZE]: minimumSize }),
});

/** The operations that get, put and delete a bucket's lifecycle configuration. */
export const LIFECYCLE_OPERATIONS = [...getAndPut, deleteOperation('BucketLifecycle', 'lifecycle')];
