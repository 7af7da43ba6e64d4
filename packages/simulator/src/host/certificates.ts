/**
 * Stand-ins for X.509 certificates, whose keys and signatures are random and slow to compute. Each
 * is one line of JSON. They model trust and expiry, but anyone could forge one.
 */
import { createHash } from 'node:crypto';

import { AUTHORITY_LIFETIME_MS, CERTIFICATE_LIFETIME_MS, identityUri } from '@azimuth/rpc';
import type { Certificate, RpcTransport } from '@azimuth/rpc';

interface SimulatedCertificate extends Certificate {
  /** Identifies the key of the CA that issued this certificate. */
  readonly issuer: string;
  readonly notAfterMs: number;
}

const KEY = 'simulated private key';

const encode = (certificate: SimulatedCertificate): string => JSON.stringify(certificate);
const decode = (line: string): SimulatedCertificate => JSON.parse(line) as SimulatedCertificate;

export const simulatedIssuer: Pick<RpcTransport, 'deriveAuthority' | 'issueCertificate'> = {
  deriveAuthority(seed, clock) {
    const issuer = createHash('sha256').update(seed).digest('hex');
    const certPem = encode({ issuer, notAfterMs: clock.wallMs() + AUTHORITY_LIFETIME_MS });
    return Promise.resolve({ certPem, keyPem: KEY });
  },
  issueCertificate(authority, { identity }, clock) {
    const certificate = encode({
      issuer: decode(authority.certPem).issuer,
      notAfterMs: clock.wallMs() + CERTIFICATE_LIFETIME_MS,
      subjectaltname: `URI:${identityUri(identity)}`,
    });
    return Promise.resolve({
      caPem: Buffer.from(authority.certPem),
      certPem: Buffer.from(certificate),
      keyPem: Buffer.from(KEY),
    });
  },
};

/** Returns the certificate if a CA in `caPem` issued it and both are unexpired; otherwise null. */
export function verifyCertificate(
  certPem: Buffer,
  caPem: Buffer,
  wallMs: number,
): Certificate | null {
  const certificate = decode(certPem.toString());
  const authorities = caPem.toString().split('\n').map(decode);
  const isTrusted = authorities.some(
    ({ issuer, notAfterMs }) => issuer === certificate.issuer && wallMs <= notAfterMs,
  );
  return isTrusted && wallMs <= certificate.notAfterMs ? certificate : null;
}
