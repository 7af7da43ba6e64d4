import { jsonOf, redacted, StoreError } from '@azimuth/common';
import type { FileSystem, NetworkContext } from '@azimuth/common';
import * as z from 'zod';

import { awsDriver, awsSchema } from './aws-driver';
import { CachedDriver } from './cached-driver';
import type { KeyDriver } from './key-driver';
import { pkcs11Driver, pkcs11Schema } from './pkcs11-driver';
import { vaultDriver, vaultSchema } from './vault-driver';

const SHARED = {
  /** The key server's key for SSE-S3 and `alias/aws/s3`. Default: use the built-in keyring. */
  defaultKey: z.string().min(1).optional(),
  /** How long cached keys keep working while the key server is unreachable. */
  cacheSeconds: z.number().min(0).max(86_400).default(300),
};

const keyServerSchema = z.discriminatedUnion('driver', [
  vaultSchema.extend(SHARED),
  awsSchema.extend(SHARED),
  pkcs11Schema.extend(SHARED),
]);
export type KeyServerConfig = z.infer<typeof keyServerSchema>;

/** The key server setting, shared by all roles that unwrap keys. */
export const KEY_SERVER_SHAPE = {
  /** The external key server: Vault, AWS KMS or PKCS #11. See docs/operations/encryption.md. */
  keyServer: redacted(jsonOf(keyServerSchema).optional()),
};

/** Returns a lazily connecting key driver. Without `config`, calls fail with KMS_UNAVAILABLE. */
export function openDriver(
  config: KeyServerConfig | undefined,
  context: NetworkContext & { readonly files: FileSystem },
): KeyDriver {
  if (config !== undefined)
    return new CachedDriver(driverOf(config, context), 1000 * config.cacheSeconds, context.clock);
  const refuse = (): Promise<never> =>
    Promise.reject(
      new StoreError('KMS_UNAVAILABLE', { reason: 'the setting keyServer is missing' }),
    );
  return { generate: refuse, unwrap: refuse };
}

function driverOf(
  config: KeyServerConfig,
  context: NetworkContext & { readonly files: FileSystem },
): KeyDriver {
  switch (config.driver) {
    case 'vault':
      return vaultDriver(config, context);
    case 'aws':
      return awsDriver(config, context);
    case 'pkcs11':
      return pkcs11Driver(config);
  }
}
