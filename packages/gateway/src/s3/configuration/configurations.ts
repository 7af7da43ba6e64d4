import type { Operation } from '../operation';
import { ACCELERATE_OPERATIONS } from './accelerate';
import { ABAC_OPERATIONS } from './access/abac';
import { ACCOUNT_ACCESS_BLOCK_OPERATIONS } from './access/account-access-block';
import { ACL_OPERATIONS } from './access/acl';
import { CORS_OPERATIONS } from './access/cors';
import { OWNERSHIP_OPERATIONS } from './access/ownership';
import { POLICY_OPERATIONS } from './access/policy';
import { PUBLIC_ACCESS_BLOCK_OPERATIONS } from './access/public-access-block';
import { REQUEST_PAYMENT_OPERATIONS } from './access/request-payment';
import { ENCRYPTION_OPERATIONS } from './encryption';
import { DEFAULT_STORAGE_CLASS_OPERATIONS } from './lifecycle/default-storage-class';
import { INTELLIGENT_TIERING_OPERATIONS } from './lifecycle/intelligent-tiering';
import { LIFECYCLE_OPERATIONS } from './lifecycle/lifecycle';
import { OBJECT_LOCK_OPERATIONS } from './object-lock';
import { REPLICATION_OPERATIONS } from './replication/replication';
import { ANALYTICS_OPERATIONS } from './reports/analytics';
import { INVENTORY_OPERATIONS } from './reports/inventory';
import { LOGGING_OPERATIONS } from './reports/logging';
import { METADATA_TABLES_OPERATIONS } from './reports/metadata-tables';
import { METRICS_OPERATIONS } from './reports/metrics';
import { NOTIFICATION_OPERATIONS } from './reports/notification';
import { TAGGING_OPERATIONS } from './tagging';
import { VERSIONING_OPERATIONS } from './versioning';
import { WEBSITE_OPERATIONS } from './website';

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
