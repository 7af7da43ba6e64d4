import { defaultWorkerCount, sharedWorkerCount } from '../../src/workers/worker-count';

const GIB = 2 ** 30;

it.each([
  [1, 64, 1],
  [2, 64, 1],
  [2.9, 64, 1],
  [3, 64, 3],
  [16, 64, 16],
  [128, 512, 32],
  [64, 2, 4],
  [64, 1.5, 1],
])('%d cores and %d GiB get %d workers', (cores, gib, workers) => {
  expect(defaultWorkerCount({ cores, memoryBytes: gib * GIB })).toBe(workers);
});

it.each([
  [2, 1],
  [4, 2],
  [16, 5],
])('three servers that share %i cores get %i workers each', (cores, workers) => {
  expect(sharedWorkerCount({ cores, memoryBytes: 64 * GIB }, 3)).toBe(workers);
});
