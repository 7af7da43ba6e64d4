import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Clock } from '@azimuth/common';
import { issueServerCertificate } from '@azimuth/rpc';

import { writeAtomically } from './cluster-document';
import { LOOPBACK } from './dev-layout';
import { readAuthority } from './dev-state';

const RENEWED_BEFORE_MS = 30 * 24 * 3_600_000;
/**
 * Node.js clients reject a wildcard under a single label such as `localhost`; browsers and curl
 * accept it.
 */
const DNS_NAMES = ['localhost', '*.localhost'];

/**
 * Creates the certificate of a region's HTTPS endpoint at the first start. The region's own
 * certificate authority signs it, so clients must trust `DIR/<region>/authority/ca.pem`.
 */
export async function ensureServerCertificate(
  directory: string,
  clock: Clock,
): Promise<Record<'httpsCertificate' | 'httpsKey', string>> {
  const files = {
    httpsCertificate: join(directory, 'https', 'certificate.pem'),
    httpsKey: join(directory, 'https', 'key.pem'),
  };
  if (existsSync(files.httpsKey) && isCurrent(files.httpsCertificate, clock)) return files;
  mkdirSync(join(directory, 'https'), { recursive: true, mode: 0o700 });
  const authority = readAuthority(join(directory, 'authority'));
  const names = { dnsNames: DNS_NAMES, addresses: [LOOPBACK, '::1'] };
  const { certPem, keyPem } = await issueServerCertificate(authority, names, clock);
  writeFileSync(files.httpsKey, keyPem, { mode: 0o600 });
  // Write this file last: its presence means that both files are complete.
  writeAtomically(files.httpsCertificate, certPem, 0o644);
  return files;
}

function isCurrent(certificateFile: string, clock: Clock): boolean {
  if (!existsSync(certificateFile)) return false;
  const { validTo } = new X509Certificate(readFileSync(certificateFile));
  return Date.parse(validTo) - clock.wallMs() > RENEWED_BEFORE_MS;
}
