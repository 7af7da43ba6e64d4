export { fillTables, update } from './crc64';
export { md5x1, md5x4, md5x8 } from './md5';
