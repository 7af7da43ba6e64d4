export * from './crc64';
export * from './md5';
