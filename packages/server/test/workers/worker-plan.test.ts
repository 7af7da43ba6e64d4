import {
  diskSettingsOfWorker,
  disksOfWorker,
  divideLimits,
  GATEWAY_LIMITS,
  splitWorkers,
} from '../../src/workers/worker-plan';

const MIB = 2 ** 20;
const DEFAULTS = { bodyMemoryBytes: 256 * MIB, requestsInFlightMax: 1024, connectionsMax: 4096 };

it.each([
  [2, 1, true, 1, 1],
  [8, 1, true, 1, 7],
  [8, 12, true, 3, 5],
  [8, 0, true, 0, 8],
  [16, 12, false, 12, 4],
])(
  '%i workers with %i disks (gateway: %s): %i hold disks',
  (workers, disks, hasGateway, storage, gateway) => {
    expect(splitWorkers(workers, disks, hasGateway)).toEqual({ storage, gateway });
  },
);

it('gives each disk to exactly one worker', () => {
  const paths = ['a', 'b', 'c', 'd', 'e'];
  expect([0, 1].map((index) => disksOfWorker(paths, index, 2).join(''))).toEqual(['ace', 'bd']);
});

it.each([
  ['the defaults are divided', 4, {}, 4, { bodyMemoryBytes: 64 * MIB, connectionsMax: 1024 }],
  ['the default memory grows with many workers', 16, {}, 16, { bodyMemoryBytes: 32 * MIB }],
  ['a setting never grows', 16, { bodyMemoryBytes: 256 * MIB }, 16, { bodyMemoryBytes: 16 * MIB }],
  [
    'a low limit leads to fewer workers',
    8,
    { bodyMemoryBytes: 40 * MIB },
    2,
    { bodyMemoryBytes: 20 * MIB },
  ],
  ['a limit below one share leaves one worker', 8, { connectionsMax: 3 }, 1, { connectionsMax: 3 }],
  [
    'an address has its limit once',
    4,
    { connectionsPerAddressMax: 41 },
    4,
    { connectionsPerAddressMax: 10 },
  ],
  ['a limit that is turned off stays off', 4, { connectionsPerAddressMax: 0 }, 4, {}],
])('%s', (_, wanted, given, count, shares) => {
  const bodyMemoryBytes = { ...GATEWAY_LIMITS.bodyMemoryBytes, defaultShareMin: 32 * MIB };
  const limits = { ...GATEWAY_LIMITS, bodyMemoryBytes };
  const plan = divideLimits(wanted, limits, { ...DEFAULTS, ...given }, Object.keys(given));
  expect(plan).toMatchObject({ count, shares });
});

it.each([
  [false, ['/a']],
  [true, ['/a', '/b']],
])(
  'tells a worker that its disk shares a file system (reopened: %s)',
  (isReopened, usedDiskPaths) => {
    const diskSharers = { '/a': 2, '/b': 2 };
    const all = { diskPaths: ['/a', '/b'], usedDiskPaths: ['/a'], diskSharers };
    const own = diskSettingsOfWorker(all, { index: 1, count: 2, isReopened });
    expect(own).toEqual({ diskPaths: ['/b'], diskSharers, usedDiskPaths });
  },
);
