import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';

import { normalizedIp, parseAddress } from '@azimuth/common';
import { UNKNOWN_SOURCE_IP } from '@azimuth/iam';
import type { IpRanges, RequestFacts } from '@azimuth/iam';
import type { Headers } from '@azimuth/s3-protocol';

const ANY_PORT = 1;

export interface ClientFacts extends Pick<RequestFacts, 'sourceIp' | 'isSecure' | 'tlsVersion'> {
  readonly cipher?: string | undefined;
}

/**
 * Determines the client's IP address and TLS state (P-9, P-10). Behind a trusted proxy, the address
 * is the right-most untrusted one in `X-Forwarded-For`. The client can forge those further left.
 */
export function clientFacts(
  { socket }: Pick<IncomingMessage, 'socket'>,
  headers: Headers,
  trustedProxies: IpRanges,
): ClientFacts {
  const peer = normalizedIp(socket.remoteAddress ?? '');
  const isEncrypted = 'encrypted' in socket && socket.encrypted === true;
  if (!trustedProxies.has(peer)) {
    return {
      sourceIp: peer,
      isSecure: isEncrypted,
      ...(isEncrypted ? tlsFactsOf(socket as TLSSocket) : {}),
    };
  }
  const scheme = lastOf(headers.get('x-forwarded-proto'));
  return {
    sourceIp: forwardedFor(peer, headers.get('x-forwarded-for'), trustedProxies),
    isSecure: scheme === null ? isEncrypted : scheme.toLowerCase() === 'https',
  };
}

function forwardedFor(peer: string, header: string | undefined, trustedProxies: IpRanges): string {
  let source = peer;
  for (const entry of header?.split(',').reverse() ?? []) {
    // Some proxies, such as Azure Application Gateway, append the port of the client.
    const address = parseAddress(entry.trim(), ANY_PORT)?.host ?? '';
    if (isIP(address) === 0) return UNKNOWN_SOURCE_IP;
    source = address;
    if (!trustedProxies.has(address)) return source;
  }
  return source;
}

/** Returns the last value, which comes from the nearest proxy. */
function lastOf(header: string | undefined): string | null {
  return header === undefined ? null : (header.split(',').at(-1) ?? '').trim();
}

/** Returns the socket's cipher and TLS version, such as `1.3`. */
function tlsFactsOf(socket: Partial<TLSSocket>): Pick<ClientFacts, 'tlsVersion' | 'cipher'> {
  const tlsVersion = socket.getProtocol?.()?.replace(/^TLSv/, '');
  return tlsVersion === undefined ? {} : { tlsVersion, cipher: socket.getCipher?.().name };
}
