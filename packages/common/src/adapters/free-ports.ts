import { createServer } from 'node:net';
import type { Server } from 'node:net';

import type { Random } from '../random';
import { StoreError } from '../store-error';
import { listenOn } from './system-network';

/**
 * The searched ports lie below Linux's ephemeral range, so outgoing connections cannot take them.
 * They do not start at a round number, because other servers tend to use those.
 */
const PORT_MIN = 10_037;
const BLOCK_PORTS = 100;
const BLOCKS = 220;

export interface PortSearch {
  readonly host: string;
  /** Ports that are free now, but that the caller will use. */
  readonly reserved: ReadonlySet<number>;
  readonly random: Random;
}

/**
 * Finds `count` free ports in adjacent blocks of 100, in ascending order. This process listens on
 * each block's first port until it exits, so no other search takes the ports while they are unused.
 *
 * @throws StoreError OVERLOADED when there are not enough free ports.
 */
export async function findFreePorts(count: number, search: PortSearch): Promise<number[]> {
  const offset = search.random.below(BLOCKS);
  for (let tried = 0; tried < BLOCKS; tried += 1) {
    const ports = await claim(PORT_MIN + ((offset + tried) % BLOCKS) * BLOCK_PORTS, count, search);
    if (ports !== null) return ports;
  }
  throw new StoreError('OVERLOADED', { reason: `cannot find ${count} free ports` });
}

/** Reserves `count` ports from `first` upwards; null when one of them is taken. */
async function claim(first: number, count: number, search: PortSearch): Promise<number[] | null> {
  const guards: Server[] = [];
  const ports: number[] = [];
  for (let port = first; ports.length < count; port += 1) {
    const server = search.reserved.has(port) ? null : await listen(search.host, port);
    if (server === null) {
      for (const guard of guards) guard.close();
      return null;
    }
    if ((port - first) % BLOCK_PORTS === 0) {
      guards.push(server.unref());
    } else {
      server.close();
      ports.push(port);
    }
  }
  return ports;
}

function listen(host: string, port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy());
  return listenOn(server, { host, port }).then(
    () => server,
    () => null,
  );
}
