import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { systemClock } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';

import type { ServerCertificate } from '../../src/adapters/https-server';

export const SCHEMES = ['HTTP', 'HTTPS'] as const;
export type Scheme = (typeof SCHEMES)[number];

export async function localhostCertificate(): Promise<ServerCertificate> {
  const authority = await createAuthority('c'.repeat(32), systemClock);
  const names = { dnsNames: ['localhost'], addresses: ['127.0.0.1'] };
  return issueServerCertificate(authority, names, systemClock);
}

/** Connects to a gateway. The connection stays open when the gateway ends its side. */
export async function dial(scheme: Scheme, port: number): Promise<Socket> {
  const to = { port, host: '127.0.0.1', allowHalfOpen: true };
  if (scheme === 'HTTP') return connect(to);
  const socket = connectTls({ ...to, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  return socket;
}
