'use strict';

// Starts the longest test files first, so that no core idles at the end of a run. Jest does that
// from its second run on; in a fresh clone it goes by the size of the files.

const { default: Sequencer } = require('@jest/test-sequencer');

/** Parts of the paths of files that take half a minute or more, the longest first. */
const LONG = [
  'integration/server',
  'test/chaos/',
  'dev-cluster.test',
  'conformance/clients',
  'test/simulation/raft',
  'test/simulation/cluster',
  'test/simulation/rewind',
  'exhaustive/crash-schedules',
  'integration/keys',
  'integration/backup',
  'integration/encryption',
  'integration/reports',
  'import/import.test',
  'jobs/test/reports/shared-notifications',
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
