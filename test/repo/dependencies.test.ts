/**
 * Every external dependency of every package, spelled out with its reason in
 * docs/decisions/0003-dependencies.md. A new one is a decision, so it fails here first.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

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
  backup: ['@node-rs/crc32', 'zod'],
  'bucket-rules': [],
  bench: [],
  cli: ['@aws-sdk/credential-provider-node', '@smithy/core', 'commander', 'zod'],
  console: ['zod'],
  clients: ['@node-rs/crc32', 'prom-client'],
  common: ['pino', 'prom-client', 'zod'],
  curator: ['prom-client', 'zod'],
  server: ['birpc', 'prom-client', 'zod'],
  'data-path': ['@node-rs/crc32', 'hash-wasm'],
  'dev-cluster': [],
  erasure: ['reed-solomon-erasure'],
  'game-day': [],
  gateway: ['prom-client', 'zod'],
  access: ['zod'],
  admin: ['zod'],
  identity: ['fflate', 'jose', 'zod'],
  import: [],
  jobs: ['prom-client'],
  kv: ['@node-rs/crc32', 'level'],
  messages: [],
  objects: [],
  reports: ['hyparquet-writer', 'prom-client', 'zod'],
  proto: ['@grpc/grpc-js', '@grpc/proto-loader'],
  records: ['msgpackr', 'zod'],
  'metadata-raft': ['@node-rs/crc32', 'prom-client', 'zod'],
  kubernetes: ['@grpc/grpc-js', 'zod'],
  encryption: ['koffi', 'zod'],
  notifications: [
    '@nats-io/jetstream',
    '@nats-io/transport-node',
    '@platformatic/kafka',
    '@redis/client',
    'amqplib',
    'zod',
  ],
  placement: [],
  'replication-worker': ['prom-client', 'zod'],
  rpc: ['@grpc/grpc-js', '@peculiar/x509', 'reflect-metadata'],
  's3-client': [],
  'storage-node': ['@node-rs/crc32', 'prom-client', 'zod'],
  host: [],
  simulator: ['@node-rs/crc32', 'commander'],
  testkit: [],
};

describe('dependencies', () => {
  it.each(readdirSync(join(ROOT, 'packages')))('%s has only the agreed ones', (name) => {
    expect(externalDependencies(name)).toEqual(EXPECTED[name]);
  });

  it('pins every version exactly', () => {
    const loose = ['.', ...readdirSync(join(ROOT, 'packages')).map((name) => `packages/${name}`)]
      .map((folder) => readFileSync(join(ROOT, folder, 'package.json'), 'utf8'))
      .flatMap((text) => [...text.matchAll(/"([^"]+)": "[\^~]/g)].map((match) => match[1]));
    expect(loose).toEqual([]);
  });
});
