'use strict';

/** The one transform and module resolution that every test project shares. */
module.exports = {
  testEnvironment: 'node',
  testEnvironmentOptions: { customExportConditions: ['source', 'node', 'require', 'default'] },
  transform: {
    '^.+\\.tsx?$': [
      '@swc/jest',
      {
        jsc: { target: 'es2022', parser: { syntax: 'typescript' } },
        // Jest loads all modules anew for each test file. Load only those that the file uses.
        module: { type: 'commonjs', lazy: { patterns: ['.'] } },
      },
    ],
  },
  // Jest looks every global up through a proxy, which is 50 times slower. Pass these to the modules
  // as parameters instead. `Set` and `Buffer` are missing, because dependencies declare them.
  sandboxInjectedGlobals: ['Array', 'Error', 'Map', 'Math', 'Number', 'Object', 'Promise'],
  restoreMocks: true,
  errorOnDeprecated: true,
};
