'use strict';

/** The rules of packages/README.md. `npm run check dependencies` checks them. */
const layers = require('./layers.json');

const order = Object.values(layers).flat();

/** A package imports only what its manifest names, and only what lies below it. */
const arrows = order.map((name, position) => {
  const { dependencies = {} } = require(`./packages/${name}/package.json`);
  const targets = order
    .slice(0, position)
    .filter((target) => `@azimuth/${target}` in dependencies)
    .filter((target) => ['server', 'testkit'].includes(name) || !layers.roles.includes(target));
  return {
    name: `arrows-of-${name}`,
    severity: 'error',
    comment: `${name} may import only: ${targets.join(', ') || 'nothing'}.`,
    from: { path: `^packages/${name}/src/` },
    to: { path: '^packages/', pathNot: `^packages/(${[name, ...targets].join('|')})/` },
  };
});

/** Folders of a package, and the others that each may import. */
const FOLDERS = {
  gateway: { s3: [], http: ['s3', 'adapters'] },
  's3-protocol': { messages: [], 'bucket-rules': [], client: [] },
  'cluster-client': {
    'data-path': ['adapters', 'gen', 'metadata', 'storage', 'view'],
    encryption: ['adapters', 'data-path', 'metadata', 'view'],
  },
  iam: {
    access: [],
    'identity/query': ['access'],
    'identity/iam': ['access', 'identity/query'],
    'identity/sts': ['access', 'identity/query', 'identity/iam', 'identity/adapters'],
    'identity/kms': ['access', 'identity/query'],
  },
  jobs: { import: [], notifications: [], reports: ['notifications'] },
  'game-day': { 'dev-cluster': [] },
  cli: { bench: [], kubernetes: [] },
};

const folderRules = Object.entries(FOLDERS).flatMap(([name, folders]) =>
  Object.entries(folders).map(([folder, targets]) => ({
    name: `${name}-folder-${folder}`,
    severity: 'error',
    comment: `${folder}/ may import only: ${targets.join(', ') || 'no other folder'}.`,
    from: { path: `^packages/${name}/src/${folder}/` },
    to: {
      path: `^packages/${name}/src/`,
      pathNot: `^packages/${name}/src/(${[folder, ...targets].join('|')})/`,
    },
  })),
);

/** Region, bucket and key of the simulator's model: each names the type of its parent. */
const MODEL_TREE = '^packages/simulator/src/model/(bucket-|key-)?model\\.ts$';

module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      severity: 'error',
      from: { pathNot: MODEL_TREE },
      to: { circular: true },
    },
    {
      name: 'no-circular-values',
      severity: 'error',
      from: { path: MODEL_TREE },
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'no-undeclared-dependency',
      severity: 'error',
      comment: 'npm hoists, so a missing entry in package.json would go unnoticed.',
      from: { path: '^packages/[^/]+/src/' },
      to: { dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'unknown'] },
    },
    {
      name: 'each-package-has-a-layer',
      severity: 'error',
      comment: 'Add the package to layers.json.',
      from: { path: '^packages/', pathNot: `^packages/(${order.join('|')})/` },
      to: {},
    },
    {
      name: 'raft-core-is-pure',
      severity: 'error',
      from: { path: '^packages/raft/src/core/' },
      to: { pathNot: '^packages/(raft/src/core|common)/' },
    },
    ...folderRules,
    {
      name: 'http-knows-no-single-operation',
      severity: 'error',
      comment: 'http/ finds the operations in the table s3/operations.ts.',
      from: { path: '^packages/gateway/src/http/' },
      to: { path: '^packages/gateway/src/s3/(bucket|configuration|object|multipart)/' },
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
