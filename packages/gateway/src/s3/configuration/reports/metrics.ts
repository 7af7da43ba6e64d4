import { CONFIGURATION_ID, elements, filter, text } from '../element-shape';
import { identifiedOperations } from '../identified-configuration';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_MetricsConfiguration.html */
const SHAPE = elements({
  Id: CONFIGURATION_ID,
  Filter: filter({ AccessPointArn: text(/^arn:[^]{1,256}$/) }),
});

export const METRICS_OPERATIONS = identifiedOperations({
  name: 'Metrics',
  prefix: 'metrics',
  listRoot: 'ListMetricsConfigurationsResult',
  shape: SHAPE,
});
