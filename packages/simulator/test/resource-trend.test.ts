import { renderTrend } from '../src/soak/resource-trend';

it('shows a leak although restarts keep the mean flat, and takes no warm-up for one', () => {
  const samples = Array.from({ length: 20 }, (_, minute) => ({
    server: 'a1',
    atMs: minute * 60_000,
    processes: `${Math.floor(minute / 5)}`,
    'memory MiB': minute % 5 === 0 ? 50 : 100,
    descriptors: 10 + (minute % 5),
    'metadata MiB': 0,
    'disks MiB': 0,
  }));
  const [, memory, descriptors] = renderTrend(samples).map((row) => row.replace(/ +/g, ' '));
  expect(memory).toBe('a1 memory MiB 90 90 90 90 100 0');
  expect(descriptors).toBe('a1 descriptors 12 12 12 12 14 60');
});
