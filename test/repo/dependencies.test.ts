/**
 * Every external dependency of every package, spelled out with its reason in
 * docs/decisions/0003-dependencies.md. A new one is a decision, so it fails here first.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { PACKAGES } from '../../scripts/workspace';

const ROOT = resolve(__dirname, '../..');

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
}

function externalDependencies(name: string): string[] {
  const path = join(ROOT, 'packages', name, 'package.json');
  const manifest = JSON.parse(readFileSync(path, 'utf8')) as Manifest;
  return Object.keys(manifest.dependencies ?? {})
    .filter((dependency) => !dependency.startsWith('@azimuth/'))
    .sort();
}

const EXPECTED: Readonly<Record<string, readonly string[]>> = {
  common: ['@node-rs/crc32', 'pino', 'prom-client', 'zod'],
  kv: ['@node-rs/crc32', 'level'],
  erasure: ['reed-solomon-erasure'],
  rpc: ['@grpc/grpc-js', '@grpc/proto-loader', '@peculiar/x509', 'reflect-metadata'],
  placement: [],
  records: ['msgpackr', 'zod'],
  's3-protocol': [],
  raft: ['@node-rs/crc32'],
  catalog: ['@node-rs/crc32'],
  'cluster-client': [
    '@aws-sdk/credential-provider-node',
    '@node-rs/crc32',
    'hash-wasm',
    'koffi',
    'zod',
  ],
  runtime: ['prom-client'],
  iam: ['fflate', 'jose', 'zod'],
  objects: [],
  jobs: [
    '@nats-io/jetstream',
    '@nats-io/transport-node',
    '@platformatic/kafka',
    '@redis/client',
    'amqplib',
    'hyparquet-writer',
    'prom-client',
    'zod',
  ],
  admin: ['zod'],
  console: ['openid-client', 'zod'],
  gateway: ['prom-client', 'zod'],
  'metadata-raft': ['prom-client', 'zod'],
  'storage-node': ['@node-rs/crc32', 'prom-client', 'zod'],
  curator: ['prom-client', 'zod'],
  'replication-worker': ['prom-client', 'zod'],
  server: ['birpc', 'prom-client', 'zod'],
  'game-day': [],
  cli: ['@grpc/grpc-js', '@smithy/core', 'commander', 'zod'],
  simulator: ['@node-rs/crc32', 'commander'],
  testkit: [],
};

describe('dependencies', () => {
  it.each(PACKAGES)('%s has only the agreed ones', (name) => {
    expect(externalDependencies(name)).toEqual(EXPECTED[name]);
  });

  it('pins every version exactly', () => {
    const loose = ['.', ...PACKAGES.map((name) => `packages/${name}`)]
      .map((folder) => readFileSync(join(ROOT, folder, 'package.json'), 'utf8'))
      .flatMap((text) => [...text.matchAll(/"([^"]+)": "[\^~]/g)].map((match) => match[1]));
    expect(loose).toEqual([]);
  });
});
