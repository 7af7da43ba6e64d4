'use strict';

// Loads libraries and packages/*/src once for each worker, as a server does. Jest would load and
// optimize them anew for each test file. Test files and their helpers still load anew.

const { dirname, join, relative } = require('node:path');

const { default: Runtime } = require('jest-runtime');

const PACKAGES = join(__dirname, '..', '..', 'packages');
const SOURCE = /^[\w-]+[\\/]src([\\/]|$)/;

/**
 * Replaces the `AsyncLocalStorage` in which jest-circus notes the running test. On Node 20 a real
 * one slows down every promise, and each test file leaves one more behind. A plain field does the
 * same as long as tests run one after the other.
 */
class RunningTest {
  #store;

  async run(store, callback) {
    const outer = this.#store;
    this.#store = store;
    try {
      return await callback();
    } finally {
      this.#store = outer;
    }
  }

  getStore() {
    return this.#store;
  }
}

/** Holds the shared modules. It is never torn down. */
let shared;

module.exports = class SharingRuntime extends Runtime {
  constructor(...args) {
    super(...args);
    const { watch, watchAll } = args.at(-1);
    // In watch mode the sources change while the worker lives.
    if (shared === undefined || watch || watchAll) shared = new Runtime(...args);
    // Stack traces pass through both kinds of module, so both runtimes fill one table.
    this.transformCache.sourceMaps = shared.getSourceMaps();
  }

  requireModuleOrMock(from, name) {
    return isTestCode(from, name)
      ? super.requireModuleOrMock(from, name)
      : shared.requireModuleOrMock(from, name);
  }

  /** Loads Jest's own modules. Only jest-circus, which comes without `name`, must load anew. */
  requireInternalModule(from, name) {
    if (name === undefined) return super.requireInternalModule(from);
    if (name === 'node:async_hooks') return { AsyncLocalStorage: RunningTest };
    return shared.requireInternalModule(from, name);
  }
};

function isTestCode(from, name) {
  if (!name.startsWith('.')) return name === '@jest/globals';
  return !SOURCE.test(relative(PACKAGES, join(dirname(from), name)));
}
