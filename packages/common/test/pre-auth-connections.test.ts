import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';

import { VirtualClock } from '@azimuth/testkit';

import { PreAuthConnections, preAuthLimit } from '../src';

it('a flood displaces only itself, and an authenticated connection stays', async () => {
  const clock = new VirtualClock();
  const connections = new PreAuthConnections(3, clock);
  const closed: number[] = [];
  const accept = (remoteAddress: string, remotePort: number): void => {
    const fields = { remoteAddress, remotePort, destroy: () => closed.push(remotePort) };
    connections.add(Object.assign(new EventEmitter(), fields) as unknown as Socket);
  };
  accept('peer', 1);
  for (const port of [2, 3, 4, 5]) accept('flood', port);
  expect(closed).toEqual([2, 3]);
  connections.release({ remoteAddress: 'peer', remotePort: 1 } as unknown as Socket);
  await clock.runUntil(61_000);
  expect(closed).toEqual([2, 3, 4, 5]);
});

it('all internal ports together take under an eighth of 1,024 descriptors', () => {
  expect(3 * preAuthLimit('control', 1_024) + preAuthLimit('shards', 1_024)).toBeLessThan(128);
});
