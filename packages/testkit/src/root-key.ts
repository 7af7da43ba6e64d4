export const TEST_ROOT_KEY = Buffer.alloc(32, 'root key of tests');
