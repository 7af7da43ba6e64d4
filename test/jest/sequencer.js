'use strict';

// Starts the longest test files first, so that no core idles at the end of a run. Jest does that
// from its second run on; in a fresh clone it goes by the size of the files.

const { default: Sequencer } = require('@jest/test-sequencer');

/** Parts of the paths of files that take half a minute or more, the longest first. */
const LONG = [
  'exhaustive/crash-schedules',
  'integration/server',
  'conformance/clients',
  'test/chaos/',
  'test/simulation/raft',
  'dev-cluster.test',
  'integration/keys',
  'integration/encryption',
  'integration/old-copy',
  'integration/reports',
  'integration/halted-group',
  'test/repo/imports',
];

function rank({ path }) {
  const index = LONG.findIndex((part) => path.includes(part));
  return index < 0 ? LONG.length : index;
}

module.exports = class LongestFirst extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((a, b) => rank(a) - rank(b));
  }
};
