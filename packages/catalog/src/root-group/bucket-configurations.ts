import { StoreError, sumOf } from '@azimuth/common';
import type { Claim } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

/** Maximum configurations per bucket. S3 allows 1,000 each of four kinds, such as inventory. */
const CONFIGURATIONS_MAX = 4_000;
const CONFIGURATIONS_BYTES_MAX = 4 * 1024 * 1024;
const DOCUMENT_BYTES_MAX = 256 * 1024;
/** The bucket configurations that only an operator can set. */
const OPERATOR_CONFIGURATIONS = [
  'quota',
  'rate-limit',
  'replication-targets',
  'replica-horizon',
  'outage-policy',
  'import',
];

type Configurations = BucketRecord['configurations'];

/** Returns a configuration's quota priority, so that tenants cannot crowd out system settings. */
export function claimOf(configuration: string): Claim {
  if (OPERATOR_CONFIGURATIONS.includes(configuration)) return 'reserve';
  const isWrittenByUs =
    configuration === 'bucket-keys' || configuration.startsWith('inventory-run/');
  return isWrittenByUs ? 'overhead' : 'share';
}

/** Returns the configurations after one was put or, when `document` is null, removed. */
export function changeConfiguration(
  configurations: Configurations,
  name: string,
  document: string | null,
): Configurations {
  const others = Object.entries(configurations).filter(([other]) => other !== name);
  return Object.fromEntries(document === null ? others : [...others, [name, document]]);
}

/**
 * Checks each configuration's size, and the count and total size of those that tenants set.
 *
 * @throws StoreError INVALID_ARGUMENT with `detail.limit`
 */
export function checkConfigurations(configurations: Configurations): void {
  const all = Object.entries(configurations);
  const owned = all.filter(([name]) => claimOf(name) === 'share');
  if (owned.length > CONFIGURATIONS_MAX) throw exceeded('configurations of the bucket');
  if (all.some(([, document]) => Buffer.byteLength(document) > DOCUMENT_BYTES_MAX)) {
    throw exceeded('size of a configuration');
  }
  if (sizeBytesOf(owned) > CONFIGURATIONS_BYTES_MAX) throw exceeded('size of all of the bucket');
}

export function sizeBytesOf(configurations: readonly (readonly [string, string])[]): number {
  return sumOf(configurations.flat().map((text) => Buffer.byteLength(text)));
}

function exceeded(limit: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', { limit });
}
