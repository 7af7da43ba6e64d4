import { connect } from 'node:net';
import type { Socket } from 'node:net';

import type { Clock, Random } from '@azimuth/common';

import { LOOPBACK } from '../dev-layout';
import { TcpProxy } from '../tcp-proxy';
import { LinkPipe } from './link-pipe';
import type { LinkEnd, LinkRule, LinkRules } from './link-rule';

const CONNECTIONS_MAX = 1_024;

export interface LinkProxyOptions {
  readonly from: LinkEnd;
  readonly to: LinkEnd;
  /** Port of the process at the far end. */
  readonly port: number;
  readonly rules: LinkRules;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * A proxy for the link from one process to a port of another one. It accepts a connection at once,
 * but connects to the far end only when the link is open in both directions. While the link is cut,
 * the client therefore waits for the first byte. Each direction has its own rule.
 *
 * @throws StoreError UNAVAILABLE when there is no port to listen on.
 */
export async function openLinkProxy(options: LinkProxyOptions): Promise<TcpProxy> {
  const proxy: TcpProxy = new TcpProxy((client) => {
    whenOpen(client, options, () => join(client, proxy, options));
  }, CONNECTIONS_MAX);
  await proxy.listen({ host: LOOPBACK, port: 0 });
  return proxy;
}

/** Calls `onOpen` once neither direction of the link is cut. The client stays paused meanwhile. */
function whenOpen(client: Socket, options: LinkProxyOptions, onOpen: () => void): void {
  const { rules, from, to, clock } = options;
  const check = (): void => {
    const [there, back] = [rules.ruleOf(from, to), rules.ruleOf(to, from)];
    if (there.isCut || back.isCut || client.destroyed) return;
    stopWaiting();
    // A TCP handshake takes one round trip.
    const delayMs = there.delayMs + back.delayMs;
    if (delayMs === 0) onOpen();
    else clock.schedule(delayMs, onOpen);
  };
  const stopWaiting = rules.onChange(check);
  client.on('close', stopWaiting);
  check();
}

function join(client: Socket, proxy: TcpProxy, options: LinkProxyOptions): void {
  if (client.destroyed) return;
  const { port, rules, from, to, clock, random } = options;
  const upstream = connect({ host: LOOPBACK, port, allowHalfOpen: true, noDelay: true });
  const onRefused = (): void => void client.resetAndDestroy();
  proxy.track(upstream).once('error', onRefused);
  client.once('close', () => {
    if (upstream.connecting) upstream.destroy();
  });
  upstream.once('connect', () => {
    upstream.removeListener('error', onRefused);
    const pipe = (source: Socket, target: Socket, rule: () => LinkRule): void => {
      const direction = new LinkPipe({ from: source, to: target, rule, clock, random });
      const stop = rules.onChange(() => direction.deliver());
      target.once('close', stop);
    };
    pipe(client, upstream, () => rules.ruleOf(from, to));
    pipe(upstream, client, () => rules.ruleOf(to, from));
    client.resume();
  });
}
