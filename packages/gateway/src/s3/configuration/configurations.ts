import type { Operation } from '../operation';
import { ABAC_OPERATIONS } from './abac';
import { ACCELERATE_OPERATIONS } from './accelerate';
import { ACCOUNT_ACCESS_BLOCK_OPERATIONS } from './account-access-block';
import { ACL_OPERATIONS } from './acl';
import { ANALYTICS_OPERATIONS } from './analytics';
import { CORS_OPERATIONS } from './cors';
import { DEFAULT_STORAGE_CLASS_OPERATIONS } from './default-storage-class';
import { ENCRYPTION_OPERATIONS } from './encryption';
import { INTELLIGENT_TIERING_OPERATIONS } from './intelligent-tiering';
import { INVENTORY_OPERATIONS } from './inventory';
import { LIFECYCLE_OPERATIONS } from './lifecycle';
import { LOGGING_OPERATIONS } from './logging';
import { METADATA_TABLES_OPERATIONS } from './metadata-tables';
import { METRICS_OPERATIONS } from './metrics';
import { NOTIFICATION_OPERATIONS } from './notification';
import { OBJECT_LOCK_OPERATIONS } from './object-lock';
import { OWNERSHIP_OPERATIONS } from './ownership';
import { POLICY_OPERATIONS } from './policy';
import { PUBLIC_ACCESS_BLOCK_OPERATIONS } from './public-access-block';
import { REPLICATION_OPERATIONS } from './replication';
import { REQUEST_PAYMENT_OPERATIONS } from './request-payment';
import { TAGGING_OPERATIONS } from './tagging';
import { VERSIONING_OPERATIONS } from './versioning';
import { WEBSITE_OPERATIONS } from './website';

/** The operations on the configurations of buckets, and of accounts. */
export const CONFIGURATION_OPERATIONS: readonly Operation[] = [
  ...ABAC_OPERATIONS,
  ...ACCELERATE_OPERATIONS,
  ...ACCOUNT_ACCESS_BLOCK_OPERATIONS,
  ...ACL_OPERATIONS,
  ...ANALYTICS_OPERATIONS,
  ...CORS_OPERATIONS,
  ...DEFAULT_STORAGE_CLASS_OPERATIONS,
  ...ENCRYPTION_OPERATIONS,
  ...INTELLIGENT_TIERING_OPERATIONS,
  ...INVENTORY_OPERATIONS,
  ...LIFECYCLE_OPERATIONS,
  ...LOGGING_OPERATIONS,
  ...METADATA_TABLES_OPERATIONS,
  ...METRICS_OPERATIONS,
  ...NOTIFICATION_OPERATIONS,
  ...OBJECT_LOCK_OPERATIONS,
  ...OWNERSHIP_OPERATIONS,
  ...POLICY_OPERATIONS,
  ...PUBLIC_ACCESS_BLOCK_OPERATIONS,
  ...REPLICATION_OPERATIONS,
  ...REQUEST_PAYMENT_OPERATIONS,
  ...TAGGING_OPERATIONS,
  ...VERSIONING_OPERATIONS,
  ...WEBSITE_OPERATIONS,
];
