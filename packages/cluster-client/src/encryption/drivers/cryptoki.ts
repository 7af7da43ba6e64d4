import { required } from '@azimuth/common';

/**
 * The PKCS#11 return codes (`CKR_*`) that the driver handles.
 *
 * @see https://docs.oasis-open.org/pkcs11/pkcs11-base/v2.40/pkcs11-base-v2.40.html, section 5
 */
export const CKR = {
  OK: 0,
  GENERAL_ERROR: 5,
  ENCRYPTED_DATA_INVALID: 0x40,
  USER_ALREADY_LOGGED_IN: 0x100,
};

export class CryptokiError extends Error {
  readonly result: number;

  constructor(name: string, result: number) {
    super(`C_${name} returned 0x${result.toString(16)}`);
    this.result = result;
  }
}

export type Cryptoki = Awaited<ReturnType<typeof loadCryptoki>>;

/** Loads a PKCS#11 module. Its functions run in the thread pool. */
export async function loadCryptoki(path: string) {
  const { load, struct, pointer, inout, sizeof } = await import('koffi');
  const library = load(path);
  const [word, bytes, output] = ['ulong', 'void *', inout(pointer('ulong'))] as const;
  const options = struct({
    create: bytes,
    destroy: bytes,
    lock: bytes,
    unlock: bytes,
    flags: word,
    reserved: bytes,
  });
  const gcm = struct({
    iv: bytes,
    ivBytes: word,
    ivBits: word,
    aad: bytes,
    aadBytes: word,
    tagBits: word,
  });
  const mechanism = pointer(struct({ type: word, parameter: pointer(gcm), sizeBytes: word }));
  const signatures = {
    Initialize: [pointer(options)],
    Finalize: [bytes],
    GetSlotList: ['uint8', output, output],
    GetTokenInfo: [word, bytes],
    OpenSession: [word, word, bytes, bytes, output],
    Login: [word, word, bytes, word],
    FindObjectsInit: [word, pointer(struct({ type: word, value: bytes, sizeBytes: word })), word],
    FindObjects: [word, output, word, output],
    FindObjectsFinal: [word],
    EncryptInit: [word, mechanism, word],
    Encrypt: [word, bytes, word, bytes, output],
    DecryptInit: [word, mechanism, word],
    Decrypt: [word, bytes, word, bytes, output],
  };
  const functions = new Map(
    Object.entries(signatures).map(([name, types]) => [
      name,
      library.func(`C_${name}`, word, types),
    ]),
  );
  const call = async (name: keyof typeof signatures, ...args: unknown[]): Promise<void> => {
    const result = await new Promise<number>((resolve, reject) => {
      required(functions.get(name), name).async(...args, (error: Error | null, value: number) =>
        error === null ? resolve(value) : reject(error),
      );
    });
    if (result !== CKR.OK && result !== CKR.USER_ALREADY_LOGGED_IN)
      throw new CryptokiError(name, result);
  };
  return { call, gcmBytes: sizeof(gcm) };
}
