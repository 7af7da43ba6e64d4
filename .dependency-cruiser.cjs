'use strict';

/** The arrows of ARCHITECTURE.md, "Packages". `npm run depcruise` checks them. */
const SERVICES =
  'gateway|metadata-raft|storage-node|curator|replication-worker|dev-cluster|game-day|cli';

/** Which sister packages each package may import; `testkit` is for tests and may import any. */
const ARROWS = {
  common: [],
  erasure: [],
  placement: ['common'],
  proto: ['common', 'placement'],
  'bucket-rules': ['common', 'placement', 'proto'],
  rpc: ['common', 'proto'],
  clients: ['common', 'placement', 'proto', 'rpc', 'erasure'],
  'data-path': ['common', 'clients', 'erasure', 'placement', 'proto'],
  's3-client': ['common'],
  gateway: [
    'bucket-rules',
    'clients',
    'common',
    'data-path',
    'encryption',
    'erasure',
    'notifications',
    'placement',
    'proto',
    'rpc',
    's3-client',
  ],
  'metadata-raft': ['bucket-rules', 'common', 'clients', 'placement', 'proto', 'rpc'],
  'storage-node': ['common', 'clients', 'erasure', 'placement', 'proto', 'rpc'],
  curator: [
    'bucket-rules',
    'clients',
    'common',
    'data-path',
    'encryption',
    'erasure',
    'placement',
    'proto',
    'rpc',
  ],
  'replication-worker': [
    'bucket-rules',
    'clients',
    'common',
    'data-path',
    'encryption',
    'erasure',
    'placement',
    'proto',
    'rpc',
    's3-client',
  ],
  kubernetes: ['common', 'proto', 's3-client'],
  encryption: ['bucket-rules', 'clients', 'common', 'data-path', 'proto', 's3-client'],
  notifications: ['bucket-rules', 'clients', 'common', 'proto'],
  server: [
    'clients',
    'common',
    'curator',
    'gateway',
    'metadata-raft',
    'proto',
    'replication-worker',
    'rpc',
    'storage-node',
  ],
  'dev-cluster': ['common', 'placement', 'rpc'],
  'game-day': ['common', 'dev-cluster', 'placement', 's3-client'],
  cli: [
    'bucket-rules',
    'clients',
    'common',
    'dev-cluster',
    'encryption',
    'game-day',
    'gateway',
    'kubernetes',
    'notifications',
    'placement',
    'proto',
    'rpc',
    's3-client',
    'server',
  ],
};

const arrows = Object.entries(ARROWS).map(([name, targets]) => ({
  name: `arrows-of-${name}`,
  severity: 'error',
  comment: `${name} may import only: ${targets.join(', ') || 'nothing'}.`,
  from: { path: `^packages/${name}/src/` },
  to: { path: '^packages/', pathNot: `^packages/(${[name, ...targets].join('|')})/` },
}));

/** Which rooms of the gateway each room may import. They are listed from the lowest to the highest. */
const GATEWAY_ROOMS = {
  message: [],
  auth: ['message'],
  query: ['message', 'auth'],
  iam: ['message', 'auth', 'query'],
  sts: ['message', 'auth', 'query', 'iam'],
  kms: ['message', 'auth', 'query'],
  s3: ['message', 'auth', 'iam'],
  http: ['message', 'auth', 'query', 's3'],
  reports: ['message', 'auth', 's3'],
};

const gatewayRooms = Object.entries(GATEWAY_ROOMS).map(([name, targets]) => ({
  name: `gateway-room-${name}`,
  severity: 'error',
  comment: `${name}/ may import only: ${targets.join(', ') || 'no other room'}.`,
  from: { path: `^packages/gateway/src/${name}/` },
  to: {
    path: '^packages/gateway/src/',
    pathNot: `^packages/gateway/src/(${[name, ...targets].join('|')})/`,
  },
}));

module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
    {
      name: 'no-undeclared-dependency',
      severity: 'error',
      comment: 'npm hoists, so a missing entry in package.json would go unnoticed.',
      from: { path: '^packages/[^/]+/src/' },
      to: { dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'unknown'] },
    },
    {
      name: 'services-are-islands',
      severity: 'error',
      comment: 'Services meet in clients, proto and placement.',
      from: {
        path: '^packages/(gateway|metadata-raft|storage-node|curator|replication-worker)/src/',
      },
      to: { path: `^packages/(${SERVICES})/`, pathNot: '^packages/$1/' },
    },
    {
      name: 'raft-core-is-pure',
      severity: 'error',
      from: { path: '^packages/metadata-raft/src/core/' },
      to: { pathNot: '^packages/(metadata-raft/src/core|common)/' },
    },
    {
      name: 'state-machine-knows-no-raft',
      severity: 'error',
      from: { path: '^packages/metadata-raft/src/state-machine/' },
      to: { path: '^packages/metadata-raft/src/(core|log|transport|server)/' },
    },
    ...gatewayRooms,
    {
      name: 'http-knows-no-single-operation',
      severity: 'error',
      comment: 'http/ finds the operations in the table s3/operations.ts.',
      from: { path: '^packages/gateway/src/http/' },
      to: { path: '^packages/gateway/src/s3/(bucket|configuration|object|multipart)/' },
    },
    {
      name: 'no-testkit-in-production',
      severity: 'error',
      from: { path: '^packages/[^/]+/src/', pathNot: '^packages/testkit/' },
      to: { path: '^packages/testkit/' },
    },
    ...arrows,
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.base.json' },
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '(/dist/|/gen/|/kernel/|/test/)' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['source', 'import', 'require', 'node', 'default', 'types'],
    },
  },
};
