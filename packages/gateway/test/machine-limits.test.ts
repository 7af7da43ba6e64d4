import { descriptorLimit } from '../../common/src/adapters/usable-machine';
import { defaultBodyMemoryBytes, defaultConnectionsMax, transfersMax } from '../src/machine-limits';

const MIB = 1024 * 1024;

it.each([
  [128, 64],
  [1_024, 256],
  [65_536, 720],
])('a process with %i MiB uses %i MiB for bodies', (memory, bodies) => {
  expect(defaultBodyMemoryBytes(memory * MIB)).toBe(bodies * MIB);
});

it.each([
  [1_024, 384, 16],
  [20_000, 4_096, 673],
  [65_536, 4_096, 2_808],
])('%i descriptors allow %i connections and %i transfers', (limit, connections, transfers) => {
  const descriptors = descriptorLimit(
    `Max processes 7 7\nMax open files   ${limit}   524288 files`,
  );
  expect(defaultConnectionsMax(descriptors)).toBe(connections);
  expect(transfersMax(descriptors)).toBe(transfers);
});
