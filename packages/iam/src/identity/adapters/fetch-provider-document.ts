import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { LookupFunction } from 'node:net';
import { connect } from 'node:tls';
import type { DetailedPeerCertificate, SecureContextOptions } from 'node:tls';

import {
  hasCode,
  parseJson,
  sendHttp,
  StoreError,
  systemClock,
  systemNetwork,
  withTimeout,
} from '@azimuth/common';

import { isLoopbackAddress } from '../sts/provider-address';

/** Timeout for fetching an OpenID provider's document, from connecting to the last byte. */
const FETCH_TIMEOUT_MS = 5_000;
const DOCUMENT_BYTES_MAX = 256 * 1024;

/** Which identity provider addresses may be contacted, and which certificates are trusted. */
export interface FetchRules {
  /** Filters resolved IP addresses, not names, to prevent DNS rebinding. */
  readonly allowsAddress: (address: string) => boolean;
  /** Allows `http:` to loopback addresses, for tests and development. */
  readonly allowsLoopbackHttp: boolean;
  /** PEM certificates to trust. Null means the authorities that Node.js trusts. */
  readonly authorities: readonly string[] | null;
  /** Hex SHA-1 fingerprints of certificates that are trusted even without a known CA. */
  readonly thumbprints: readonly string[];
}

export type FetchProviderDocument = (url: string, rules: FetchRules) => Promise<unknown>;

/**
 * Fetches a JSON document of an identity provider over HTTPS. It does not follow redirects, because
 * they could lead to an address that the rules forbid.
 *
 * @throws StoreError INVALID_ARGUMENT for a URL or an address that the rules forbid; the errors of
 *   `sendHttp`; StoreError UNAVAILABLE for any response but a JSON document.
 */
export const fetchProviderDocument: FetchProviderDocument = async (text, rules) => {
  const url = new URL(text);
  // No timeout for the DNS lookup: it cannot be cancelled, and would still occupy a Node.js thread.
  const endpoint = await endpointOf(url, rules);
  const deadlineMs = systemClock.monotonicMs() + FETCH_TIMEOUT_MS;
  const leftMs = (): number => Math.max(0, deadlineMs - systemClock.monotonicMs());
  const trust = rules.authorities === null ? {} : { ca: [...rules.authorities] };
  try {
    return await get(url, { ...endpoint, ...trust }, leftMs());
  } catch (error) {
    if (!isUntrusted(error) || rules.thumbprints.length === 0) throw error;
    const pinned = await pinnedCertificate(endpoint, rules.thumbprints, leftMs());
    if (pinned === null) throw error;
    // Retry with full TLS verification, trusting the certificate that matches a thumbprint.
    return get(url, { ...endpoint, ca: pinned, allowPartialTrustChain: true }, leftMs());
  }
};

type Endpoint = Awaited<ReturnType<typeof endpointOf>>;

/** Resolves the URL's host and pins the addresses that `rules` allow, to prevent DNS rebinding. */
async function endpointOf(url: URL, rules: FetchRules) {
  const { protocol, username, password } = url;
  const name = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const isHttp = protocol === 'http:' && rules.allowsLoopbackHttp;
  if ((protocol !== 'https:' && !isHttp) || username !== '' || password !== '') {
    throw forbidden('only https: URLs without a user');
  }
  const family = isIP(name);
  const found = family === 0 ? await lookup(name, { all: true }) : [{ address: name, family }];
  const allowed = found.filter(
    ({ address }) => rules.allowsAddress(address) && (!isHttp || isLoopbackAddress(address)),
  );
  const [first] = allowed;
  if (first === undefined) throw forbidden('no address that a provider may have');
  const lookUpAllowed: LookupFunction = (_name, { all }, callback) => {
    if (all === true) callback(null, allowed);
    else callback(null, first.address, first.family);
  };
  return {
    host: name,
    port: url.port === '' ? (isHttp ? 80 : 443) : Number(url.port),
    servername: family === 0 ? name : '',
    lookup: lookUpAllowed,
  };
}

function forbidden(reason: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', { identityProvider: reason });
}

async function get(
  url: URL,
  connection: RequestOptions & SecureContextOptions,
  timeoutMs: number,
): Promise<unknown> {
  const { status, body } = await sendHttp(url, {
    headers: { host: url.host, accept: 'application/json', 'user-agent': 'azimuth' },
    // Disable pooling: a reused connection would skip this request's address and TLS checks.
    connection: { ...connection, agent: false },
    timeoutMs,
    responseBytesMax: DOCUMENT_BYTES_MAX,
    network: systemNetwork,
    clock: systemClock,
  });
  if (status !== 200) throw unusable(`status ${status}`);
  const document = parseJson(body.toString('utf8'));
  if (document === undefined) throw unusable('not JSON');
  return document;
}

function unusable(reason: string): StoreError {
  return new StoreError('UNAVAILABLE', { identityProvider: reason });
}

const UNTRUSTED: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

function isUntrusted(error: unknown): boolean {
  if (!hasCode(error, 'UNAVAILABLE')) return false;
  return UNTRUSTED.has((error.cause as NodeJS.ErrnoException | undefined)?.code);
}

/** Returns the PEM in the server's unvalidated TLS chain that matches a thumbprint, or null. */
async function pinnedCertificate(
  endpoint: Endpoint,
  thumbprints: readonly string[],
  timeoutMs: number,
): Promise<string | null> {
  const wanted = new Set(thumbprints.map((each) => each.toUpperCase()));
  const socket = connect({ ...endpoint, rejectUnauthorized: false });
  socket.on('error', () => undefined);
  try {
    await withTimeout(once(socket, 'secureConnect'), timeoutMs, systemClock);
    let certificate: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
    while (certificate !== undefined && !wanted.has(certificate.fingerprint.replaceAll(':', ''))) {
      const issuer: DetailedPeerCertificate | undefined = certificate.issuerCertificate;
      // The issuer of a root certificate is the certificate itself.
      certificate = issuer === certificate ? undefined : issuer;
    }
    if (certificate === undefined) return null;
    const base64 = certificate.raw.toString('base64');
    return `-----BEGIN CERTIFICATE-----\n${base64}\n-----END CERTIFICATE-----\n`;
  } finally {
    socket.destroy();
  }
}
