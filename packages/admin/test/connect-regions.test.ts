import { StoreError } from '@azimuth/common';
import type { StoreErrorCode } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { connectRegions } from '../src/regions/connect-regions';
import type { RegionEndpoint } from '../src/regions/connect-regions';

function up(name: string, ...peers: string[]): RegionEndpoint {
  return { label: 'url', call: () => Promise.resolve({ name, peers, state: {} } as never) };
}

function failing(code: StoreErrorCode): RegionEndpoint {
  return { label: 'url', call: () => Promise.reject(new StoreError(code)) };
}

it.each([
  ['names an unreachable region by its peer', [failing('TIMEOUT'), up('w', 'e')], ['e?', 'w']],
  ['does not guess among peers', [failing('UNAVAILABLE'), up('w', 'e', 'n')], ['url?', 'w']],
  ['does not hide the peer of a single endpoint', [up('w', 'e')], ['w', 'e?']],
  ['leaves a third region out of a pair', [up('e', 'w', 'n'), up('w', 'e')], ['e', 'w']],
])('%s', async (_, endpoints, expected) => {
  const { regions } = await connectRegions(endpoints, new VirtualClock());
  const names = regions.map(async (each) => each.name + ((await each.state()) === null ? '?' : ''));
  expect(await Promise.all(names)).toEqual(expected);
});

it.each([
  ['a refused key for an outage', [failing('UNAUTHENTICATED'), up('w')], 'UNAUTHENTICATED'],
  ['a wrong endpoint for a dead end', [failing('NOT_FOUND'), up('w')], 'leave it out'],
  ['one region for two', [up('w'), up('w')], 'named twice'],
])('does not mistake %s', async (_, endpoints, error) => {
  await expect(connectRegions(endpoints, new VirtualClock())).rejects.toThrow(error);
});

it.each([
  ['waits for a busy region', 'GetRegion', 'OVERLOADED'],
  ['repeats a change of the mode', 'SetRegionMode', 'UNAVAILABLE'],
] as const)('%s', async (_, operation, code) => {
  let failuresLeft = 3;
  const flaky: RegionEndpoint = {
    label: 'url',
    call: (name, input) =>
      (name === operation && failuresLeft-- > 0 ? failing(code) : up('w')).call(name, input),
  };
  const clock = new VirtualClock();
  const fenced = connectRegions([flaky], clock).then(({ regions }) =>
    regions[0]!.setMode('passive'),
  );
  await Promise.all([fenced, clock.runUntil(10_000)]);
  expect(failuresLeft).toBe(-1);
});
