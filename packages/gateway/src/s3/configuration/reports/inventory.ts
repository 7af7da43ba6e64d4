import { OPTIONAL_FIELDS, parseInventory, requireMayDeliver } from '@azimuth/jobs';
import { checkKeyLength, isBucketName, S3Error } from '@azimuth/s3-protocol';

import {
  ANY_TEXT,
  choice,
  CONFIGURATION_ID,
  elements,
  repeated,
  required,
  text,
} from '../element-shape';
import { identifiedOperations } from '../identified-configuration';

const DESTINATION = elements({
  AccountId: text(/^\d{12}$/),
  Bucket: required(ANY_TEXT),
  Format: required(text(/^(?:CSV|ORC|Parquet)$/)),
  Prefix: ANY_TEXT,
  Encryption: choice({
    'SSE-S3': elements({}),
    'SSE-KMS': elements({ KeyId: required(ANY_TEXT) }),
  }),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_InventoryConfiguration.html */
const SHAPE = elements({
  Id: CONFIGURATION_ID,
  IsEnabled: required(text(/^(?:true|false)$/)),
  Destination: required(elements({ S3BucketDestination: required(DESTINATION) })),
  Filter: elements({ Prefix: ANY_TEXT }),
  IncludedObjectVersions: required(text(/^(?:All|Current)$/)),
  OptionalFields: elements({
    Field: repeated(text(new RegExp(`^(?:${OPTIONAL_FIELDS.join('|')})$`)), OPTIONAL_FIELDS.length),
  }),
  Schedule: required(elements({ Frequency: required(text(/^(?:Daily|Weekly)$/)) })),
});

/** Key length reserved for the longest inventory file name, `data/UUID.parquet`. */
const FILE_NAME_LENGTH = 50;

export const INVENTORY_OPERATIONS = identifiedOperations({
  name: 'Inventory',
  prefix: 'inventory',
  listRoot: 'ListInventoryConfigurationsResult',
  shape: SHAPE,
  async check(root, bucket, request, context) {
    const { format, delivery } = parseInventory(root, bucket);
    if (!isBucketName(delivery.bucket)) throw new S3Error('InvalidS3DestinationBucket');
    if (format === 'ORC') {
      const message = 'This server writes inventories as CSV or Parquet, but not as ORC.';
      throw new S3Error('NotImplemented', {}, { message });
    }
    checkKeyLength(delivery.key + '-'.repeat(FILE_NAME_LENGTH));
    await requireMayDeliver(delivery, request, context);
  },
});
