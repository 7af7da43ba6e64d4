import type { BuildOptions } from 'esbuild';

/** Native modules. They stay out of the bundle, because they locate binaries by their own path. */
const NATIVE = ['@node-rs/crc32', 'level', 'koffi', 'msgpackr-extract', 'reed-solomon-erasure'];
/** Libraries that stay out of the bundle, so that only servers that use them parse them. */
const RARELY_USED = [
  '@aws-sdk/*',
  '@smithy/*',
  '@nats-io/*',
  '@platformatic/kafka',
  '@redis/client',
  'amqplib',
  'hyparquet-writer',
  'openid-client',
];

/** How our programs are bundled for Node.js. */
export const NODE_BUNDLE = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  // A script from bytecode cannot call `import()`. `require` loads ES modules too.
  supported: { 'dynamic-import': false },
  conditions: ['source'],
  external: [...NATIVE, ...RARELY_USED],
} satisfies BuildOptions;
