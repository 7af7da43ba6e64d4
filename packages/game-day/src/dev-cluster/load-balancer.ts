import type { Socket } from 'node:net';

import type { Clock, HostPort } from '@azimuth/common';

import { forward, TcpProxy } from './tcp-proxy';

const HEALTH_INTERVAL_MS = 500;
/** Consecutive probes without a response after which a gateway's connections are closed. */
const FAILED_PROBES_MAX = 2;
const REFUSAL_BODY =
  '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>ServiceUnavailable</Code>' +
  '<Message>No gateway is reachable.</Message></Error>';
const REFUSAL =
  'HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/xml\r\nconnection: close\r\n' +
  `content-length: ${REFUSAL_BODY.length}\r\n\r\n${REFUSAL_BODY}`;

export interface GatewayTarget extends HostPort {
  readonly readyUrl: () => string;
}

interface Target extends GatewayTarget {
  /** True when the last probe returned 200. */
  isReady: boolean;
  failedProbes: number;
  readonly connections: Set<Socket>;
}

/**
 * Opens a region's TCP load balancer. It forwards connections round-robin to the ready gateways,
 * and tries the next one if a gateway refuses or times out.
 *
 * It closes the connections of a gateway that stops responding to probes, so that clients retry
 * elsewhere. A gateway that reports "not ready" keeps them, because it can return a 503 itself.
 *
 * @throws StoreError UNAVAILABLE when the port is taken.
 */
export async function openLoadBalancer(
  address: HostPort,
  gateways: readonly GatewayTarget[],
  clock: Clock,
): Promise<TcpProxy> {
  const targets = gateways.map((gateway): Target => ({
    ...gateway,
    isReady: true,
    failedProbes: 0,
    connections: new Set(),
  }));
  let turn = -1;
  const proxy = new TcpProxy((client) => {
    turn = (turn + 1) % Math.max(1, targets.length);
    return serve(client, candidates(targets, turn));
  });
  const check = async (target: Target): Promise<void> => {
    const status = await proxy.statusOf(target.readyUrl());
    target.isReady = status === 200;
    target.failedProbes = status === null ? target.failedProbes + 1 : 0;
    if (target.failedProbes < FAILED_PROBES_MAX) return;
    for (const connection of target.connections) connection.destroy();
  };
  await proxy.listen(address);
  proxy.checkEvery(HEALTH_INTERVAL_MS, clock, () => Promise.all(targets.map(check)));
  return proxy;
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
 * All gateways in the order to try them: ready ones round-robin, then those that are not ready, for
 * example during a root leader election. Unresponsive ones come last, because the kernel still
 * accepts connections for a frozen process.
 */
function candidates(targets: readonly Target[], turn: number): Target[] {
  const rank = ({ isReady, failedProbes }: Target): number =>
    isReady ? 0 : Math.min(1, failedProbes) + 1;
  return [...targets.slice(turn), ...targets.slice(0, turn)].sort((a, b) => rank(a) - rank(b));
}
