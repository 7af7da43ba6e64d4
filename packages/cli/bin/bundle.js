'use strict';

// Runs the bundled program. Compiling it takes half of a startup, so the build keeps V8's bytecode.
// V8 ignores the bytecode of another version. Node 22 has `module.enableCompileCache` for this.

const { existsSync, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire, wrap } = require('node:module');
const { dirname, join } = require('node:path');
const { Script } = require('node:vm');

const BUNDLE = join(__dirname, '..', 'dist', 'main.bundle.js');
const BYTECODE = `${BUNDLE}.bytecode`;

/** With `keepsBytecode`, stores the bytecode of all that has run when the process ends. */
exports.runBundle = function runBundle({ keepsBytecode = false } = {}) {
  if (!existsSync(BUNDLE)) {
    process.stderr.write('azimuth: the program is not built; run `npm ci && npm run bundle`\n');
    process.exit(1);
  }
  const cachedData = existsSync(BYTECODE) ? readFileSync(BYTECODE) : undefined;
  // The program begins in line 2, so the wrapper moves nothing that the source map knows.
  const source = readFileSync(BUNDLE, 'utf8').replace(/^#!.*/, '');
  const script = new Script(wrap(source), { filename: BUNDLE, cachedData });
  if (keepsBytecode) {
    // V8 ignores bytecode that was stored under other flags, and a server changes some.
    require('node:v8').setFlagsFromString = () => undefined;
    process.on('exit', () => {
      writeFileSync(`${BYTECODE}.part`, script.createCachedData());
      renameSync(`${BYTECODE}.part`, BYTECODE);
    });
  }
  const bundle = { exports: {} };
  script.runInThisContext()(bundle.exports, createRequire(BUNDLE), bundle, BUNDLE, dirname(BUNDLE));
};

if (require.main === module) exports.runBundle({ keepsBytecode: true });
