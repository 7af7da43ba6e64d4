import { readSecret, sendHttp, StoreError } from '@azimuth/common';
import type { Dictionary, FileSystem, HttpResponse, NetworkContext } from '@azimuth/common';
import * as z from 'zod';

import { keyNotFound } from '../keyring';
import { dataKeySchema, KEY_SERVER_TIMEOUT_MS } from './key-driver';
import type { KeyDriver } from './key-driver';

export const vaultSchema = z.strictObject({
  driver: z.literal('vault'),
  url: z.url(),
  /** The Vault token. `file:PATH` is reread on each call, so that an agent can renew it. */
  token: z.string().min(1),
  mount: z.string().default('transit'),
  namespace: z.string().optional(),
});

const REDIRECTS_MAX = 5;

/**
 * A key driver for the transit engine of HashiCorp Vault and OpenBao. It gets wrapped keys from the
 * `datakey` endpoint, because `encrypt` would silently create a key for a mistyped name.
 *
 * @see https://developer.hashicorp.com/vault/api-docs/secret/transit
 */
export function vaultDriver(
  config: z.infer<typeof vaultSchema>,
  context: NetworkContext & { readonly files: FileSystem },
): KeyDriver {
  const { url, token, mount, namespace } = config;
  const post = async (action: string, keyName: string, input: object): Promise<unknown> => {
    const headers = {
      'x-vault-token': readSecret(context.files, token),
      ...(namespace !== undefined && { 'x-vault-namespace': namespace }),
    };
    const target = new URL(`/v1/${mount}/${action}/${encodeURIComponent(keyName)}`, url);
    const { status, body } = await postToActive(context, target, headers, JSON.stringify(input));
    const { data, errors } = JSON.parse(body.toString()) as { data?: unknown; errors?: unknown };
    if (status < 300) return data;
    const reason = String(errors);
    if (status !== 400) throw new Error(`status ${status}: ${reason}`);
    if (reason.includes('key not found')) throw keyNotFound(keyName);
    throw new StoreError(reason.includes('too old') ? 'KMS_KEY_DISABLED' : 'DECRYPTION_FAILED', {
      reason,
    });
  };
  const unwrapped = z.object({ plaintext: dataKeySchema });
  const generated = unwrapped.extend({ ciphertext: z.string() });
  return {
    async generate(keyName) {
      const { plaintext, ciphertext } = generated.parse(
        await post('datakey/plaintext', keyName, { bits: 256 }),
      );
      return { plaintext, wrapped: Buffer.from(ciphertext) };
    },
    unwrap: async (keyName, wrapped) =>
      unwrapped.parse(await post('decrypt', keyName, { ciphertext: wrapped.toString() })).plaintext,
  };
}

/** Posts to Vault, following a standby server's redirects to the active one. */
async function postToActive(
  { network, clock }: NetworkContext,
  first: URL,
  headers: Dictionary,
  text: string,
): Promise<HttpResponse> {
  const body = Buffer.from(text);
  for (let url = first, redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
    const response = await sendHttp(url, {
      method: 'POST',
      headers,
      body,
      timeoutMs: KEY_SERVER_TIMEOUT_MS,
      network,
      clock,
    });
    const { location } = response.headers;
    if (![307, 308].includes(response.status) || typeof location !== 'string') return response;
    url = new URL(location, url);
  }
  throw new Error('too many redirects');
}
