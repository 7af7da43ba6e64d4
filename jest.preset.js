'use strict';

/** Libraries that ship only ES modules. Node.js can `require` them, but Jest cannot. */
const ES_MODULES = '/node_modules/(openid-client|oauth4webapi)/';

/** The one transform and module resolution that every test project shares. */
module.exports = {
  testEnvironment: require.resolve('./test/jest/environment.js'),
  runtime: require.resolve('./test/jest/runtime.js'),
  transform: {
    '^.+\\.tsx?$': [
      require.resolve('@swc/jest'),
      {
        jsc: { target: 'es2022', parser: { syntax: 'typescript' } },
        // A run of few test files should load only the modules that they use.
        module: { type: 'commonjs', lazy: { patterns: ['.'] } },
      },
    ],
    [`${ES_MODULES}.+\\.js$`]: [require.resolve('@swc/jest'), { jsc: { target: 'es2022' } }],
  },
  transformIgnorePatterns: [`^(?!.*${ES_MODULES}).*/node_modules/`],
  restoreMocks: true,
  errorOnDeprecated: true,
};
