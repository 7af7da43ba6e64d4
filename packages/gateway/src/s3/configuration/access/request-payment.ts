import {
  parseXml,
  requireRoot,
  requireSetting,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';

import { configurationOperations } from '../configuration-operation';

function rendered(payer: string): string {
  return xmlDocument('RequestPaymentConfiguration', [textElement('Payer', payer)]);
}

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketRequestPayment.html */
export const REQUEST_PAYMENT_OPERATIONS = configurationOperations({
  name: 'BucketRequestPayment',
  configuration: 'request-payment',
  absent: () => rendered('BucketOwner'),
  render: rendered,

  parse(document) {
    const root = requireRoot(parseXml(document), 'RequestPaymentConfiguration');
    return requireSetting(root, 'Payer', ['BucketOwner', 'Requester']);
  },
});
