export { BodyDigests, digestBytes } from './checksums/checksum';
export type { RangeReader } from './compressed-blob';
export type { DataPath, WriteOptions, WrittenBody } from './data-path';
export { ciphertextOf, encryptedDataPath } from './encrypted-data-path';
export { createDataPath } from './erasure-data-path';
export type { ErasureDataPath } from './erasure-data-path';
export { joinData, rewriteBody } from './rewrite-body';
