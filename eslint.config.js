'use strict';

const { defineConfig, globalIgnores } = require('eslint/config');
const tseslint = require('typescript-eslint');

const PURE = [
  'packages/metadata-raft/src/core/**',
  'packages/erasure/src/**',
  'packages/placement/src/**',
  'packages/bucket-rules/src/**',
];
/** The only files that may read the wall clock, entropy, timers or the environment. */
const EDGES = ['packages/common/src/{clock,random,config}.ts', 'packages/*/src/main.ts'];
/** The code that handles names which tenants choose. */
const TENANT_FACING = [
  'packages/{bucket-rules,clients,curator,encryption,gateway,notifications}/src/**',
  'packages/{access,admin,cli,identity,import,messages,objects,replication-worker,reports}/src/**',
  'packages/metadata-raft/src/state-machine/**',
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
      'no-restricted-syntax': [
        'error',
        {
          selector:
            "CallExpression[callee.property.name='addEventListener'][arguments.0.value='abort']",
          message: 'Many may wait for one signal: use onAbort (common/on-abort.ts).',
        },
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
        { name: 'setTimeout', message: 'The driver owns timers.' },
        { name: 'setInterval', message: 'The driver owns timers.' },
        { name: 'process', message: 'Configuration is an argument.' },
      ],
      'no-restricted-imports': ['error', { patterns: ['node:*', '@grpc/*', 'pino'] }],
    },
  },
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
