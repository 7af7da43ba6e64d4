import { secretSchema, StoreError } from '@azimuth/common';
import * as z from 'zod';

import { keyNotFound } from '../keyring';
import { dataKeySchema, KEY_SERVER_TIMEOUT_MS } from './key-driver';
import type { KeyDriver } from './key-driver';

export const vaultSchema = z.strictObject({
  driver: z.literal('vault'),
  url: z.url(),
  /** With `file:PATH`, each call reads the file, so that an agent can renew the token. */
  token: z.string().min(1),
  mount: z.string().default('transit'),
  namespace: z.string().optional(),
});

/**
 * The transit engine of HashiCorp Vault and OpenBao. It never calls `encrypt`, which would create
 * a key for a mistyped name.
 *
 * @see https://developer.hashicorp.com/vault/api-docs/secret/transit
 */
export function vaultDriver({
  url,
  token,
  mount,
  namespace,
}: z.infer<typeof vaultSchema>): KeyDriver {
  const post = async (action: string, keyName: string, body: object): Promise<unknown> => {
    const response = await fetch(
      new URL(`/v1/${mount}/${action}/${encodeURIComponent(keyName)}`, url),
      {
        method: 'POST',
        headers: {
          'x-vault-token': secretSchema.parse(token),
          ...(namespace !== undefined && { 'x-vault-namespace': namespace }),
        },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(KEY_SERVER_TIMEOUT_MS),
      },
    );
    const { data, errors } = (await response.json()) as { data?: unknown; errors?: unknown };
    if (response.ok) return data;
    const reason = String(errors);
    if (response.status !== 400) throw new Error(`status ${response.status}: ${reason}`);
    if (reason.includes('key not found')) throw keyNotFound(keyName);
    throw new StoreError(reason.includes('too old') ? 'KMS_KEY_DISABLED' : 'DECRYPTION_FAILED', {
      reason,
    });
  };
  const opened = z.object({ plaintext: dataKeySchema });
  const generated = opened.extend({ ciphertext: z.string() });
  return {
    async generate(keyName) {
      const { plaintext, ciphertext } = generated.parse(
        await post('datakey/plaintext', keyName, { bits: 256 }),
      );
      return { plaintext, wrapped: Buffer.from(ciphertext) };
    },
    unwrap: async (keyName, wrapped) =>
      opened.parse(await post('decrypt', keyName, { ciphertext: wrapped.toString() })).plaintext,
  };
}
