export { DataKey, ETAG_KEY_BYTES, newEtagKey } from './data-key';
export { KEY_SERVER_SHAPE } from './drivers/open-driver';
export { keyIdOfCiphertext } from './kms';
export type { EncryptionContext, Kms } from './kms';
export { Keyring, keyNotFound, requireEnabled } from './keyring';
export type { KeyGrant, KeyRecord } from './keyring';
export { kmsContextOf, ObjectKeys } from './object-keys';
export type { Envelope, Wrapping } from './object-keys';
