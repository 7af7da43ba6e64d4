import {
  DEFAULT_STORAGE_CLASS,
  parseXml,
  requireRoot,
  requireSetting,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';

import { configurationOperations } from '../configuration-operation';

const ROOT = 'DefaultStorageClassConfiguration';

const render = (storageClass: string): string =>
  xmlDocument(ROOT, [textElement('DefaultStorageClass', storageClass)]);

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketDefaultStorageClass.html */
export const DEFAULT_STORAGE_CLASS_OPERATIONS = configurationOperations({
  name: 'BucketDefaultStorageClass',
  configuration: 'default-storage-class',
  absent: () => render(DEFAULT_STORAGE_CLASS),
  render,

  parse(document) {
    const root = requireRoot(parseXml(document), ROOT);
    return requireSetting(root, 'DefaultStorageClass', ['STANDARD', 'INTELLIGENT_TIERING']);
  },
});
