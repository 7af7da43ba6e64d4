import { secretSchema, StoreError } from '@azimuth/common';
import type { NetworkContext, StoreErrorCode } from '@azimuth/common';
import { S3Session } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { awsCredentialChain } from '../../adapters/aws-credentials';
import { dataKeySchema, KEY_SERVER_TIMEOUT_MS } from './key-driver';
import type { KeyDriver } from './key-driver';

export const awsSchema = z
  .strictObject({
    driver: z.literal('aws'),
    url: z.url(),
    region: z.string(),
    /** Without `accessKey` and `secretKey`, the driver uses the AWS credential chain. */
    accessKey: z.string().optional(),
    secretKey: secretSchema.optional(),
  })
  .refine(
    ({ accessKey, secretKey }) => (accessKey === undefined) === (secretKey === undefined),
    'set both accessKey and secretKey, or neither',
  );

const REFUSALS: ReadonlyMap<string, StoreErrorCode> = new Map([
  ['NotFoundException', 'KMS_KEY_NOT_FOUND'],
  ['DisabledException', 'KMS_KEY_DISABLED'],
  // Revoked access counts as a disabled key.
  ['AccessDeniedException', 'KMS_KEY_DISABLED'],
  ['KMSInvalidStateException', 'KMS_KEY_PENDING_DELETION'],
  ['InvalidCiphertextException', 'DECRYPTION_FAILED'],
]);

/** AWS KMS. @see https://docs.aws.amazon.com/kms/latest/APIReference/API_GenerateDataKey.html */
export function awsDriver(config: z.infer<typeof awsSchema>, context: NetworkContext): KeyDriver {
  const { url, region, accessKey, secretKey } = config;
  const hasKey = accessKey !== undefined && secretKey !== undefined;
  const identity = hasKey ? { accessKey, secretKey } : { credentials: awsCredentialChain() };
  const session = new S3Session({ url, region, ...identity, service: 'kms' }, context, {
    idleTimeoutMs: KEY_SERVER_TIMEOUT_MS,
    socketsMax: 32,
  });
  const post = async (action: string, input: object): Promise<unknown> => {
    const headers = {
      'content-type': 'application/x-amz-json-1.1',
      'x-amz-target': `TrentService.${action}`,
    };
    const body = JSON.stringify({ ...input, EncryptionContext: { service: 'azimuth' } });
    const response = await session.post(headers, body);
    const output = JSON.parse(response.body.toString()) as { readonly __type?: string };
    if (response.status === 200) return output;
    const type = output.__type?.split('#').at(-1) ?? `status ${response.status}`;
    throw new StoreError(REFUSALS.get(type) ?? 'UNAVAILABLE', {
      reason: `The key server returned ${type}.`,
    });
  };
  const unwrapped = z.object({ Plaintext: dataKeySchema });
  const generated = unwrapped.extend({ CiphertextBlob: z.base64() });
  return {
    async generate(KeyId) {
      const { Plaintext, CiphertextBlob } = generated.parse(
        await post('GenerateDataKey', { KeyId, KeySpec: 'AES_256' }),
      );
      return { plaintext: Plaintext, wrapped: Buffer.from(CiphertextBlob, 'base64') };
    },
    // Decrypt without the key name: an alias may point to another key by now.
    unwrap: async (_keyName, wrapped) =>
      unwrapped.parse(await post('Decrypt', { CiphertextBlob: wrapped.toString('base64') }))
        .Plaintext,
  };
}
