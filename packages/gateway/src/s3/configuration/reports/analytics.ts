import { ANY_TEXT, CONFIGURATION_ID, elements, filter, required, text } from '../element-shape';
import { identifiedOperations } from '../identified-configuration';

const DESTINATION = elements({
  Format: required(text(/^CSV$/)),
  BucketAccountId: text(/^\d{12}$/),
  Bucket: required(text(/^arn:[^]{1,128}$/)),
  Prefix: ANY_TEXT,
});
const EXPORT = elements({
  OutputSchemaVersion: required(text(/^V_1$/)),
  Destination: required(elements({ S3BucketDestination: required(DESTINATION) })),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_AnalyticsConfiguration.html */
const SHAPE = elements({
  Id: CONFIGURATION_ID,
  Filter: filter({}),
  StorageClassAnalysis: required(elements({ DataExport: EXPORT })),
});

export const ANALYTICS_OPERATIONS = identifiedOperations({
  name: 'Analytics',
  prefix: 'analytics',
  listRoot: 'ListBucketAnalyticsConfigurationResult',
  shape: SHAPE,
});
