import type { Socket } from 'node:net';

import type { Clock } from '@azimuth/common';
import type { Address } from '@azimuth/rpc';

import { Door, forward } from './door';

const HEALTH_INTERVAL_MS = 500;
/** After this many unanswered probes in a row, we close the connections to the gateway. */
const SILENT_PROBES_MAX = 2;
const REFUSAL_BODY =
  '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>ServiceUnavailable</Code>' +
  '<Message>No gateway is reachable.</Message></Error>';
const REFUSAL =
  'HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/xml\r\nconnection: close\r\n' +
  `content-length: ${REFUSAL_BODY.length}\r\n\r\n${REFUSAL_BODY}`;

export interface FrontDoorGateway extends Address {
  readonly readyUrl: () => string;
}

interface Target extends FrontDoorGateway {
  /** True when the last probe returned 200. */
  isReady: boolean;
  silentProbes: number;
  readonly connections: Set<Socket>;
}

/**
 * The TCP front door of a region. It forwards each connection to the next ready gateway. If that
 * gateway refuses or does not answer, it tries another one.
 *
 * When a gateway stops answering probes, the front door closes its connections, so that clients
 * retry on another gateway instead of waiting. A gateway that answers "not ready" keeps its
 * connections, because it can return a proper S3 error (503) itself.
 *
 * @throws StoreError UNAVAILABLE when the port is taken.
 */
export async function openFrontDoor(
  address: Address,
  gateways: readonly FrontDoorGateway[],
  clock: Clock,
): Promise<Door> {
  const targets = gateways.map((gateway): Target => ({
    ...gateway,
    isReady: true,
    silentProbes: 0,
    connections: new Set(),
  }));
  let turn = -1;
  const door = new Door((client) => {
    turn = (turn + 1) % Math.max(1, targets.length);
    return serve(client, candidates(targets, turn));
  });
  const check = async (target: Target): Promise<void> => {
    const status = await door.statusOf(target.readyUrl());
    target.isReady = status === 200;
    target.silentProbes = status === null ? target.silentProbes + 1 : 0;
    if (target.silentProbes < SILENT_PROBES_MAX) return;
    for (const connection of target.connections) connection.destroy();
  };
  await door.listen(address);
  door.checkEvery(HEALTH_INTERVAL_MS, clock, () => Promise.all(targets.map(check)));
  return door;
}

async function serve(client: Socket, targets: readonly Target[]): Promise<void> {
  for (const target of targets) {
    const upstream = await forward(client, target);
    if (client.destroyed) return;
    if (upstream !== null) {
      target.connections.add(upstream);
      upstream.on('close', () => target.connections.delete(upstream));
      return;
    }
    target.isReady = false;
  }
  client.end(REFUSAL);
  client.resume();
}

/**
 * All gateways in the order to try them. Ready gateways come first, rotated for each connection.
 * Then come gateways that answer but are not ready, for example while they wait for a new root
 * leader. Silent gateways come last, because the kernel of a frozen process still accepts
 * connections.
 */
function candidates(targets: readonly Target[], turn: number): Target[] {
  const rank = ({ isReady, silentProbes }: Target): number =>
    isReady ? 0 : Math.min(1, silentProbes) + 1;
  return [...targets.slice(turn), ...targets.slice(0, turn)].sort((a, b) => rank(a) - rank(b));
}
