import { reads, text } from '../operation';
import { explainBucket } from './bucket-explanation';
import { explainObject, explainVersions } from './object-explanation';

const OBJECT = { bucket: text, key: text };

export const EXPLAIN_OPERATIONS = {
  ExplainObject: reads({ ...OBJECT, versionId: text.optional() }, explainObject),
  ExplainVersions: reads(OBJECT, explainVersions),
  ExplainBucket: reads({ bucket: text }, (call, { bucket }) => explainBucket(call, bucket)),
};
