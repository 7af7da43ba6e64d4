import { FairSemaphore, required, secretSchema, secureBytes, StoreError } from '@azimuth/common';
import * as z from 'zod';

import { keyNotFound } from '../keyring';
import { CKR, CryptokiError, loadCryptoki } from './cryptoki';
import type { Cryptoki } from './cryptoki';
import type { KeyDriver } from './key-driver';

export const pkcs11Schema = z.strictObject({
  driver: z.literal('pkcs11'),
  /** Path of the vendor's library. */
  module: z.string(),
  /** Label of the PKCS #11 token that holds the keys. */
  token: z.string(),
  pin: secretSchema,
});
type Config = z.infer<typeof pkcs11Schema>;

const [CKF_OS_LOCKING_OK, CKF_SERIAL_SESSION, CKU_USER, CKA_LABEL, CKM_AES_GCM] = [
  2, 4, 1, 3, 0x1087,
];
/** The return codes for a rejected PIN: CKR_PIN_INCORRECT to CKR_PIN_LOCKED. */
const PIN_REFUSALS = [0xa0, 0xa1, 0xa2, 0xa3, 0xa4];
const [KEY_BYTES, IV_BYTES, TAG_BYTES] = [32, 12, 16];
const [SLOTS_MAX, TOKEN_INFO_BYTES, LABEL_BYTES] = [256, 512, 32];
const WAITING_MAX = 256;

/** One driver per PKCS#11 library path, because a library's state is process-wide. */
const drivers = new Map<string, KeyDriver>();

/** Wraps data keys with AES keys in a hardware security module. A key's name is its label. */
export function pkcs11Driver(config: Config): KeyDriver {
  const driver = drivers.get(config.module) ?? new Pkcs11Driver(config);
  drivers.set(config.module, driver);
  return driver;
}

class Pkcs11Driver implements KeyDriver {
  readonly #config: Config;
  readonly #mutex = new FairSemaphore({ permits: 1, waitingMax: WAITING_MAX });
  #cryptoki: Cryptoki | undefined;
  #session: number | undefined;
  /** The cached PIN rejection. Login is not retried: a token locks after a few wrong PINs. */
  #pinRefusal: Error | undefined;

  constructor(config: Config) {
    this.#config = config;
  }

  async generate(label: string): ReturnType<KeyDriver['generate']> {
    const [plaintext, iv] = [secureBytes(KEY_BYTES), secureBytes(IV_BYTES)];
    const ciphertext = await this.#mutex.run(() => this.#run('Encrypt', label, iv, plaintext));
    return { plaintext, wrapped: Buffer.concat([iv, ciphertext]) };
  }

  async unwrap(label: string, wrapped: Buffer): Promise<Buffer> {
    if (wrapped.length !== IV_BYTES + KEY_BYTES + TAG_BYTES)
      throw new StoreError('DECRYPTION_FAILED');
    const [iv, ciphertext] = [wrapped.subarray(0, IV_BYTES), wrapped.subarray(IV_BYTES)];
    return this.#mutex.run(() => this.#run('Decrypt', label, iv, ciphertext));
  }

  async #run(
    action: 'Encrypt' | 'Decrypt',
    label: string,
    iv: Buffer,
    input: Buffer,
  ): Promise<Buffer> {
    try {
      if (this.#pinRefusal !== undefined) throw this.#pinRefusal;
      const { call, gcmBytes } = (this.#cryptoki ??= await loadCryptoki(this.#config.module));
      const isNew = this.#session === undefined;
      const session = (this.#session ??= await logIn(call, this.#config));
      const key = await findKey(call, session, label);
      // An old session may find nothing after an HSM disconnect. Only a new one proves absence.
      if (key === null)
        throw isNew ? keyNotFound(label) : new Error(`no key ${label} in this session`);
      const parameter = {
        iv,
        ivBytes: IV_BYTES,
        ivBits: 8 * IV_BYTES,
        aad: null,
        aadBytes: 0,
        tagBits: 8 * TAG_BYTES,
      };
      const output = Buffer.alloc(2 * (KEY_BYTES + TAG_BYTES));
      const length = [output.length];
      await call(
        `${action}Init`,
        session,
        { type: CKM_AES_GCM, parameter, sizeBytes: gcmBytes },
        key,
      );
      await call(action, session, input, input.length, output, length).catch((error: unknown) => {
        // SoftHSM reports a GCM authentication failure as GENERAL_ERROR.
        const isWrong =
          action === 'Decrypt' && hasResult(error, [CKR.GENERAL_ERROR, CKR.ENCRYPTED_DATA_INVALID]);
        throw isWrong ? new StoreError('DECRYPTION_FAILED', {}, error) : error;
      });
      return output.subarray(0, length[0]);
    } catch (error) {
      if (hasResult(error, PIN_REFUSALS)) this.#pinRefusal = error;
      this.#session = undefined;
      await this.#cryptoki?.call('Finalize', null).catch(() => undefined);
      throw error;
    }
  }
}

function hasResult(error: unknown, results: readonly number[]): error is CryptokiError {
  return error instanceof CryptokiError && results.includes(error.result);
}

async function logIn(call: Cryptoki['call'], { token, pin }: Config): Promise<number> {
  await call('Initialize', { flags: CKF_OS_LOCKING_OK });
  const [slots, count, session] = [Array<number>(SLOTS_MAX).fill(0), [SLOTS_MAX], [0]];
  await call('GetSlotList', 1, slots, count);
  for (const slot of slots.slice(0, count[0])) {
    const info = Buffer.alloc(TOKEN_INFO_BYTES);
    await call('GetTokenInfo', slot, info);
    if (info.toString('utf8', 0, LABEL_BYTES).trimEnd() !== token) continue;
    const secret = Buffer.from(pin);
    await call('OpenSession', slot, CKF_SERIAL_SESSION, null, null, session);
    await call('Login', session[0], CKU_USER, secret, secret.length);
    secret.fill(0);
    return required(session[0], 'session');
  }
  throw new Error(`no token has the label ${token}`);
}

async function findKey(
  call: Cryptoki['call'],
  session: number,
  label: string,
): Promise<number | null> {
  const [value, keys, count] = [Buffer.from(label), [0, 0], [0]];
  await call('FindObjectsInit', session, { type: CKA_LABEL, value, sizeBytes: value.length }, 1);
  await call('FindObjects', session, keys, keys.length, count);
  await call('FindObjectsFinal', session);
  if (count[0] === keys.length)
    throw new Error(`several objects have the label ${value.toString()}`);
  return count[0] === 0 ? null : required(keys[0], 'key');
}
