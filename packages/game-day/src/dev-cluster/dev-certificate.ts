import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import type { Clock } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';
import type { AuthorityMaterial } from '@azimuth/rpc';

import { writeAtomically } from './cluster-document';
import { LOOPBACK } from './dev-layout';

const RENEWED_BEFORE_MS = 30 * 24 * 3_600_000;
/** The certificate's DNS names. The wildcard helps only non-Node.js clients: Node.js ignores it. */
const DNS_NAMES = ['localhost', '*.localhost'];

/**
 * Creates the certificate of a region's HTTPS endpoint at the first startup. The region's own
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
  const authority = await ensureAuthority(directory, clock);
  const names = { dnsNames: DNS_NAMES, addresses: [LOOPBACK, '::1'] };
  const { certPem, keyPem } = await issueServerCertificate(authority, names, clock);
  writeFileSync(files.httpsKey, keyPem, { mode: 0o600 });
  // Write the certificate last: its presence means that the key file is complete too.
  writeAtomically(files.httpsCertificate, certPem, 0o644);
  return files;
}

async function ensureAuthority(region: string, clock: Clock): Promise<AuthorityMaterial> {
  const directory = join(region, 'authority');
  const [certPath, keyPath] = [join(directory, 'ca.pem'), join(directory, 'ca-key.pem')];
  if (existsSync(keyPath))
    return { certPem: readFileSync(certPath, 'utf8'), keyPem: readFileSync(keyPath, 'utf8') };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const authority = await createAuthority(basename(region), clock);
  writeFileSync(certPath, authority.certPem);
  writeAtomically(keyPath, authority.keyPem, 0o600);
  return authority;
}

function isCurrent(certificateFile: string, clock: Clock): boolean {
  if (!existsSync(certificateFile)) return false;
  const { validTo } = new X509Certificate(readFileSync(certificateFile));
  return Date.parse(validTo) - clock.wallMs() > RENEWED_BEFORE_MS;
}
