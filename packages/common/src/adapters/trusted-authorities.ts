import { rootCertificates } from 'node:tls';

/** Returns the certificate authorities that Node.js trusts, and those of `extraPem`. */
export function trustedAuthorities(extraPem: string): string[] {
  return [...rootCertificates, extraPem];
}
