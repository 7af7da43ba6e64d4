import { cgroupLimits } from '../src/adapters/usable-machine';

const GIB = 2 ** 30;

it.each<[string, Record<string, string>, number, number]>([
  ['a system without control groups', {}, Infinity, Infinity],
  [
    'a container without limits',
    { '/proc/self/cgroup': '0::/\n', 'cpu.max': 'max 100000\n', 'memory.max': 'max\n' },
    Infinity,
    Infinity,
  ],
  [
    'a container',
    { '/proc/self/cgroup': '0::/\n', 'cpu.max': '250000 100000\n', 'memory.max': `${GIB}\n` },
    2.5,
    GIB,
  ],
  [
    'a unit in a slice with a lower limit',
    {
      '/proc/self/cgroup': '0::/store.slice/azimuth.service\n',
      'store.slice/cpu.max': '400000 100000\n',
      'store.slice/azimuth.service/cpu.max': '800000 100000\n',
    },
    4,
    Infinity,
  ],
  [
    'a container under version 1, which sees its own group as the root',
    {
      '/proc/self/cgroup': '5:memory:/docker/1\n4:cpu,cpuacct:/docker/1\n',
      'cpu,cpuacct/cpu.cfs_quota_us': '300000\n',
      'cpu,cpuacct/cpu.cfs_period_us': '100000\n',
      'memory/memory.limit_in_bytes': `${GIB}\n`,
    },
    3,
    GIB,
  ],
  [
    'version 1 without a quota',
    {
      '/proc/self/cgroup': '4:cpu:/\n',
      'cpu/cpu.cfs_quota_us': '-1\n',
      'cpu/cpu.cfs_period_us': '100000\n',
    },
    Infinity,
    Infinity,
  ],
])('reads the limits of %s', (_, files, cores, memoryBytes) => {
  const read = (path: string): string => files[path.replace('/sys/fs/cgroup/', '')] ?? '';
  expect(cgroupLimits(read)).toEqual({ cores, memoryBytes });
});
