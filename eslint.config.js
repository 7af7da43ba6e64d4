'use strict';

const { defineConfig, globalIgnores } = require('eslint/config');
const tseslint = require('typescript-eslint');

const PURE = [
  'packages/raft/src/core/**',
  'packages/erasure/src/**',
  'packages/placement/src/**',
  'packages/s3-protocol/src/bucket-rules/**',
];
/** The only files that may read the wall clock, entropy or the environment. */
const EDGES = ['packages/*/src/**/adapters/**', 'packages/cli/src/main.ts'];
/** The code that the simulator never runs. All other code reaches its machine through the Host. */
const NOT_SIMULATED = [
  'packages/*/src/**/adapters/**',
  'packages/{cli,game-day,testkit}/**',
  'packages/server/src/{workers/**,server-thread.ts,start-server.ts}',
  'packages/simulator/src/{host,simulation,soak}/**',
];
/** The code that handles names which tenants choose. */
const TENANT_FACING = [
  'packages/{admin,catalog,cli,cluster-client,curator,gateway,iam,jobs,objects}/src/**',
  'packages/{replication-worker,s3-protocol}/src/**',
  'packages/records/src/{commands/**,cluster/identity-records.ts}',
];

/** `tags[name]` finds a function when the name is `constructor`, and `z.record` drops a name. */
const namesAreData = {
  create(context) {
    const { getTypeAtLocation } = context.sourceCode.parserServices;
    const isAnyString = (type) =>
      type.isUnion() ? type.types.some(isAnyString) : type.intrinsicName === 'string';
    const report = (node, message) => context.report({ node, message });
    return {
      'MemberExpression[computed=true]'(node) {
        const isWrite = node.parent.type === 'AssignmentExpression' && node.parent.left === node;
        if (isWrite || !isAnyString(getTypeAtLocation(node.property))) return;
        report(node, 'The name may be an inherited one: use lookUp (common/dictionary.ts).');
      },
      "MemberExpression[object.name='z'][property.name='record']"(node) {
        report(node, 'Use dictionaryOf (common/dictionary.ts).');
      },
    };
  },
};

const USE_HOST = 'Use the Host (docs/decisions/0045-one-host.md), or move this into an adapter.';
const forbid = (regex, names = {}) => ({
  regex,
  message: USE_HOST,
  allowTypeImports: true,
  ...names,
});
const MACHINE_IMPORTS = [
  forbid('^(node:)?(fs|tls|https|http2|dns|dgram|timers|os|process|perf_hooks)(/|$)'),
  forbid('^(node:)?(child_process|cluster|worker_threads)$'),
  forbid('^(node:)?net$', { allowImportNamePattern: '^(isIP|BlockList$|SocketAddress$)' }),
  forbid('^(node:)?http$', { allowImportNames: ['STATUS_CODES'] }),
  forbid('^(node:)?zlib$', { allowImportNamePattern: 'Sync$' }),
  forbid('^(node:)?crypto$', { importNamePattern: '^(random|generate|webcrypto|subtle)' }),
  forbid('^(level|pino|@grpc/grpc-js)$'),
  forbid('^@azimuth/|/adapters/', { importNamePattern: '^system[A-Z]' }),
];
const MACHINE_GLOBALS = [
  'setTimeout',
  'setInterval',
  'setImmediate',
  'performance',
  'process',
  'fetch',
  'crypto',
];
const SYSTEM_TIME =
  "NewExpression[callee.name='Date'][arguments.length=0], MemberExpression[object.name='AbortSignal'][property.name='timeout']";
const ABORT_LISTENER = {
  selector: "CallExpression[callee.property.name='addEventListener'][arguments.0.value='abort']",
  message: 'Many may wait for one signal: use onAbort (common/on-abort.ts).',
};

/** Limits the names that the sources of one package may import from another. */
const onlyImports = (importer, target, allowImportNamePattern, message) => ({
  files: [`packages/${importer}/src/**`],
  rules: {
    '@typescript-eslint/no-restricted-imports': [
      'error',
      { patterns: [{ group: [`@azimuth/${target}`], allowImportNamePattern, message }] },
    ],
  },
});

module.exports = defineConfig(
  globalIgnores(['**/dist/**', '**/gen/**', 'packages/*/kernel/**', '**/*.js', '**/*.cjs']),
  tseslint.configs.strictTypeChecked,
  {
    languageOptions: {
      parserOptions: { project: ['./tsconfig.test.json'], tsconfigRootDir: __dirname },
    },
    rules: {
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      '@typescript-eslint/return-await': ['error', 'in-try-catch'],
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
      '@typescript-eslint/no-unnecessary-condition': [
        'error',
        { allowConstantLoopConditions: 'only-allowed-literals' },
      ],
    },
  },
  {
    files: ['packages/*/src/**'],
    ignores: ['packages/testkit/**'],
    rules: {
      'max-lines-per-function': ['error', { max: 70, skipComments: true, skipBlankLines: true }],
      'max-lines': ['error', { max: 600, skipComments: true }],
      'max-params': ['error', 5],
      complexity: ['error', 15],
      'max-depth': ['error', 4],
    },
  },
  {
    files: ['packages/*/src/**'],
    ignores: EDGES,
    rules: {
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Take a Random (common/random.ts).' },
        { object: 'Date', property: 'now', message: 'Take a Clock (common/clock.ts).' },
        { object: 'process', property: 'env', message: 'Configuration is parsed in main.ts.' },
      ],
    },
  },
  {
    files: ['packages/*/src/**'],
    ignores: ['packages/common/src/on-abort.ts'],
    rules: {
      'no-restricted-globals': [
        'error',
        { name: 'fetch', message: 'It has no limits: use sendHttp (common/http/send-http.ts).' },
      ],
      'no-restricted-syntax': ['error', ABORT_LISTENER],
    },
  },
  {
    files: ['packages/*/src/**'],
    ignores: [...NOT_SIMULATED, 'packages/*/src/index.ts', 'packages/common/src/on-abort.ts'],
    rules: {
      'no-restricted-imports': ['error', { patterns: MACHINE_IMPORTS }],
      'no-restricted-globals': [
        'error',
        ...MACHINE_GLOBALS.map((name) => ({ name, message: USE_HOST })),
      ],
      'no-restricted-syntax': [
        'error',
        ABORT_LISTENER,
        {
          selector: "MemberExpression[object.name='AbortSignal'][property.name='any']",
          message: 'Use withAnySignal (common/on-abort.ts).',
        },
        { selector: SYSTEM_TIME, message: USE_HOST },
      ],
    },
  },
  {
    files: TENANT_FACING,
    plugins: { azimuth: { rules: { 'names-are-data': namesAreData } } },
    rules: { 'azimuth/names-are-data': 'error' },
  },
  {
    files: [
      'packages/records/src/commands/**',
      'packages/records/src/field-schemas.ts',
      'packages/records/src/cluster/{identity,metadata,repair}-records.ts',
    ],
    rules: {
      'no-restricted-properties': [
        'error',
        { property: 'object', message: 'Nothing unknown may get into the log: use strictObject.' },
      ],
    },
  },
  {
    files: PURE,
    rules: {
      'no-restricted-globals': [
        'error',
        { name: 'Date', message: 'Time is a tick or a `now` argument.' },
        ...MACHINE_GLOBALS.map((name) => ({
          name,
          message: 'Pure code has no I/O and no timers.',
        })),
      ],
      'no-restricted-imports': [
        'error',
        { patterns: [{ group: ['node:*', '@grpc/*'] }, ...MACHINE_IMPORTS] },
      ],
    },
  },
  onlyImports(
    'raft',
    'records',
    '^(Snapshot|snapshot|Volume|SpaceLevel$|SPACE_LEVELS$|FailedEntry$|Handshake$|MetadataFinding$|TERMS_PER_RECOVERY$)',
    'Raft knows nothing of S3.',
  ),
  onlyImports(
    'catalog',
    'raft',
    '^(StateMachine|CommittedEntry|ResultListener|ChildGroup|ApplyError|LogDisk|[A-Za-z]+File)$',
    'A state machine knows nothing of consensus.',
  ),
  {
    files: ['packages/console/app/**'],
    languageOptions: { parserOptions: { project: ['./packages/console/app/tsconfig.json'] } },
  },
  {
    files: ['packages/*/test/**', 'test/**', 'scripts/**'],
    rules: {
      '@typescript-eslint/no-non-null-assertion': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
    },
  },
);
