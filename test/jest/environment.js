'use strict';

// One JavaScript realm for all test files of a worker, so that they can share modules (see
// runtime.js). It has the same globals as Jest's `node` environment.

const { constants, createContext } = require('node:vm');

const { ModernFakeTimers } = require('@jest/fake-timers');
const { ModuleMocker } = require('jest-mock');
const { installCommonGlobals } = require('jest-util');

/** jest-circus keeps the tests and listeners of a file under global symbols of these names. */
const STATE_OF_A_FILE = /^(JEST_STATE_SYMBOL|EVENT_HANDLERS|TEST_TIMEOUT_SYMBOL|RETRY_TIMES)$/;

const realm = createRealm();

function createRealm() {
  // A contextified global object calls into C++ for each use of `Math`, `Map` or `Buffer`.
  const global = createContext(constants.DONT_CONTEXTIFY);
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (!(name in global)) global[name] = globalThis[name];
  }
  // Node's own modules make these, and `instanceof` must recognize them.
  Object.assign(global, { global, ArrayBuffer, Uint8Array });
  global.Symbol.dispose ??= Symbol.dispose;
  global.Symbol.asyncDispose ??= Symbol.asyncDispose;
  return installCommonGlobals(global, {});
}

module.exports = class SharedRealmEnvironment {
  global = realm;
  moduleMocker = new ModuleMocker(realm);

  constructor({ projectConfig }) {
    // Each file gets its own copy of `process`, with its own `env` and `exitCode`.
    realm.process = installCommonGlobals({ Date, Symbol }, {}).process;
    this.fakeTimersModern = new ModernFakeTimers({ config: projectConfig, global: realm });
  }

  async setup() {}

  async teardown() {
    this.fakeTimersModern.dispose();
    for (const symbol of Object.getOwnPropertySymbols(realm)) {
      if (STATE_OF_A_FILE.test(symbol.description)) delete realm[symbol];
    }
  }

  exportConditions() {
    return ['source', 'node', 'require', 'default'];
  }

  getVmContext() {
    return realm;
  }
};
