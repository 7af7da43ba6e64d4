import { secureBytes } from '@azimuth/common';
import * as z from 'zod';

import type { KeyUse } from '../../access/key-access';
import { allowedKey, Context, KeyId, kmsAction, KmsError } from './kms-action';
import type { KmsActions, KmsCall } from './kms-action';

const ALGORITHM = 'SYMMETRIC_DEFAULT';
const EncryptionAlgorithm = z.literal(ALGORITHM).optional();
const CiphertextBlob = blob(6_144);
const DATA_KEY = {
  KeyId,
  EncryptionContext: Context,
  KeySpec: z.enum(['AES_128', 'AES_256']).optional(),
  NumberOfBytes: z.int().min(1).max(1_024).optional(),
};

export const CIPHER_ACTIONS: KmsActions = {
  Encrypt: kmsAction(
    { KeyId, Plaintext: blob(4_096), EncryptionContext: Context, EncryptionAlgorithm },
    async (input, call) => ({
      ...(await encrypt(call, input.KeyId, input.Plaintext, { context: input.EncryptionContext })),
      EncryptionAlgorithm: ALGORITHM,
    }),
  ),
  Decrypt: kmsAction(
    { KeyId: KeyId.optional(), CiphertextBlob, EncryptionContext: Context, EncryptionAlgorithm },
    async (input, call) => {
      const { arn, plaintext } = await decrypt(call, input.KeyId, input.CiphertextBlob, {
        context: input.EncryptionContext,
      });
      return {
        KeyId: arn,
        Plaintext: plaintext.toString('base64'),
        EncryptionAlgorithm: ALGORITHM,
      };
    },
  ),
  GenerateDataKey: kmsAction(DATA_KEY, generateDataKey),
  GenerateDataKeyWithoutPlaintext: kmsAction(DATA_KEY, async (input, call) => ({
    ...(await generateDataKey(input, call)),
    Plaintext: undefined,
  })),
  ReEncrypt: kmsAction(
    {
      CiphertextBlob,
      SourceKeyId: KeyId.optional(),
      SourceEncryptionContext: Context,
      DestinationKeyId: KeyId,
      DestinationEncryptionContext: Context,
    },
    async (input, call) => {
      const { arn, plaintext } = await decrypt(call, input.SourceKeyId, input.CiphertextBlob, {
        operation: 'ReEncryptFrom',
        context: input.SourceEncryptionContext,
      });
      return {
        ...(await encrypt(call, input.DestinationKeyId, plaintext, {
          operation: 'ReEncryptTo',
          context: input.DestinationEncryptionContext,
        })),
        SourceKeyId: arn,
        SourceEncryptionAlgorithm: ALGORITHM,
        DestinationEncryptionAlgorithm: ALGORITHM,
      };
    },
  ),
};

function blob(bytesMax: number): z.ZodType<Buffer> {
  return z
    .base64()
    .transform((text): Buffer => Buffer.from(text, 'base64'))
    .refine(({ length }) => length > 0 && length <= bytesMax, `must have 1 to ${bytesMax} bytes`);
}

async function generateDataKey(
  input: z.infer<z.ZodObject<typeof DATA_KEY>>,
  call: KmsCall,
): Promise<object> {
  const { KeySpec, NumberOfBytes } = input;
  if ((KeySpec === undefined) === (NumberOfBytes === undefined))
    throw new KmsError('Validation', 'Please specify either number of bytes or key spec.');
  const plaintext = secureBytes(NumberOfBytes ?? (KeySpec === 'AES_128' ? 16 : 32));
  return {
    ...(await encrypt(call, input.KeyId, plaintext, { context: input.EncryptionContext })),
    Plaintext: plaintext.toString('base64'),
  };
}

async function encrypt(
  call: KmsCall,
  name: string,
  plaintext: Buffer,
  use: Partial<KeyUse>,
): Promise<object> {
  const key = await allowedKey(call, name, use);
  return {
    KeyId: key.arn,
    CiphertextBlob: (await call.kms.encrypt(key, plaintext, use.context ?? {})).toString('base64'),
  };
}

async function decrypt(
  call: KmsCall,
  name: string | undefined,
  ciphertext: Buffer,
  use: Partial<KeyUse>,
): Promise<{ readonly arn: string; readonly plaintext: Buffer }> {
  const { arn } = await call.kms.keyOf(ciphertext);
  if ((await allowedKey(call, name ?? arn, use)).arn !== arn)
    throw new KmsError('IncorrectKey', 'The key in the request did not encrypt this ciphertext.');
  return { arn, plaintext: await call.kms.decrypt(ciphertext, use.context ?? {}) };
}
