import type { BucketRecord } from '@azimuth/records';
import { elementsAt, textAt } from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import type { Delivery } from '../delivery';
import { OPTIONAL_FIELDS } from './inventory-columns';

export type Inventory = ReturnType<typeof parseInventory>;

const parsed = new WeakMap<BucketRecord, readonly Inventory[]>();

export function inventoriesOf(bucket: BucketRecord): readonly Inventory[] {
  const inventories =
    parsed.get(bucket) ??
    Object.entries(bucket.configurations)
      .filter(([name]) => name.startsWith('inventory/'))
      .map(([, document]) => parseInventory(JSON.parse(document) as XmlElement, bucket));
  parsed.set(bucket, inventories);
  return inventories;
}

/** Parses an InventoryConfiguration element whose shape is already validated. */
export function parseInventory(root: XmlElement, source: BucketRecord) {
  const ofDestination = (...path: string[]): string | undefined =>
    textAt(root, 'Destination', 'S3BucketDestination', ...path);
  const id = textAt(root, 'Id') ?? '';
  const [folder = '', arn = '', format = ''] = ['Prefix', 'Bucket', 'Format'].map((name) =>
    ofDestination(name),
  );
  const [encryption] = elementsAt(root, 'Destination', 'S3BucketDestination', 'Encryption');
  const fields = elementsAt(root, 'OptionalFields', 'Field').map((field) => field.text);
  /** Where the report files go. `key` is the common prefix of their object keys (I-2). */
  const delivery: Delivery = {
    service: 's3.amazonaws.com',
    source,
    bucket: /^arn:aws:s3:::(.*)$/.exec(arn)?.[1] ?? '',
    key: `${folder.replace(/[^/]$/u, '$&/')}${source.name}/${id}/`,
    expectedOwner: ofDestination('AccountId'),
    encryption: encryption && parseEncryption(encryption),
  };
  return {
    id,
    format,
    isEnabled: textAt(root, 'IsEnabled') === 'true',
    isWeekly: textAt(root, 'Schedule', 'Frequency') === 'Weekly',
    hasAllVersions: textAt(root, 'IncludedObjectVersions') === 'All',
    prefix: textAt(root, 'Filter', 'Prefix') ?? '',
    fields: OPTIONAL_FIELDS.filter((name) => fields.includes(name)),
    delivery,
  };
}

function parseEncryption(found: XmlElement): Delivery['encryption'] {
  const keyId = textAt(found, 'SSE-KMS', 'KeyId');
  if (keyId !== undefined) return keyId === '' ? { mode: 'SSE-KMS' } : { mode: 'SSE-KMS', keyId };
  return textAt(found, 'SSE-S3') === undefined ? undefined : { mode: 'SSE-S3' };
}
