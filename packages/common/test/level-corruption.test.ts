import { isLevelCorruption } from '../src';

// As classic-level 3.0.0 gave them in the rot tests. `getSync` has no code for an IO error.
it.each([
  ['LEVEL_CORRUPTION', 'Corruption: corrupted compressed block contents', true],
  [undefined, 'IO error: /data/store/000041.ldb: Invalid argument', true],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000041.ldb: Invalid argument', true],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000041.ldb: Too many open files', false],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000042.log: No space left on device', false],
])('only damage leads to a rebuild: %s, %s', (code, message, isDamage) => {
  expect(isLevelCorruption(Object.assign(new Error(message), { code }))).toBe(isDamage);
});
