import { createECDH, webcrypto } from 'node:crypto';

import type { Clock } from '@azimuth/common';
import type * as X509 from '@peculiar/x509';

import { identityUri } from '../identity';
import type { TlsMaterial } from '../identity';
import { AUTHORITY_LIFETIME_MS, CERTIFICATE_LIFETIME_MS } from '../limits';
import type { AuthorityMaterial, CertificateRequest } from '../transport';

/** `notBefore` of cluster certificates: 1970, so that clock skew cannot prevent connections. */
const VALID_SINCE = new Date(0);
/** How far browser certificates are backdated. Kept short, as Apple limits the validity period. */
const CLOCK_SKEW_MS = 3_600_000;
const KEY_ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256' };
const SIGNING_ALGORITHM = { name: 'ECDSA', hash: 'SHA-256' };

/** Loads the X.509 library on first use, since serving requests does not need it. */
async function loadX509(): Promise<typeof X509> {
  // The library's container (tsyringe) needs this polyfill first.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  x509.cryptoProvider.set(webcrypto);
  return x509;
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(KEY_ALGORITHM, true, ['sign', 'verify']);
}

async function privateKeyPem(key: webcrypto.CryptoKey): Promise<string> {
  const x509 = await loadX509();
  return x509.PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY');
}

/** Creates a private CA (EC P-256, path length 0) for one cluster. */
export async function createAuthority(clusterId: string, clock: Clock): Promise<AuthorityMaterial> {
  return selfSigned(`CN=Azimuth cluster ${clusterId}`, await generateKeys(), clock);
}

/**
 * Creates the CA whose private key is these 32 secret bytes. All CAs from one seed have the same
 * name and key, so each of them verifies the certificates of the others.
 */
export async function deriveAuthority(seed: Buffer, clock: Clock): Promise<AuthorityMaterial> {
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(seed);
  // An uncompressed EC point (SEC 1, 2.3.3): the byte 4, then both coordinates.
  const point = curve.getPublicKey();
  const jwk = {
    kty: 'EC',
    crv: KEY_ALGORITHM.namedCurve,
    x: point.toString('base64url', 1, 33),
    y: point.toString('base64url', 33),
  };
  const secret = { ...jwk, d: seed.toString('base64url') };
  const keys = {
    publicKey: await webcrypto.subtle.importKey('jwk', jwk, KEY_ALGORITHM, true, ['verify']),
    privateKey: await webcrypto.subtle.importKey('jwk', secret, KEY_ALGORITHM, true, ['sign']),
  };
  return selfSigned('CN=Azimuth servers', keys, clock);
}

async function selfSigned(
  name: string,
  keys: webcrypto.CryptoKeyPair,
  clock: Clock,
): Promise<AuthorityMaterial> {
  const x509 = await loadX509();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name,
    keys,
    signingAlgorithm: SIGNING_ALGORITHM,
    notBefore: VALID_SINCE,
    notAfter: new Date(clock.wallMs() + AUTHORITY_LIFETIME_MS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certPem: certificate.toString('pem'), keyPem: await privateKeyPem(keys.privateKey) };
}

/** Issues a node's certificate, for both client and server use. */
export function issueCertificate(
  authority: AuthorityMaterial,
  request: CertificateRequest,
  clock: Clock,
): Promise<TlsMaterial> {
  const { identity, addresses } = request;
  const names = [{ type: 'url', value: identityUri(identity) }] as const;
  const usages = ['serverAuth', 'clientAuth'] as const;
  return issue(
    authority,
    { commonName: identity.nodeId, usages, names, addresses, notBefore: VALID_SINCE },
    clock,
  );
}

/** Issues an HTTPS server certificate. It names no node, so it is invalid for internal RPCs. */
export function issueServerCertificate(
  authority: AuthorityMaterial,
  { dnsNames, addresses }: Readonly<Record<'dnsNames' | 'addresses', readonly string[]>>,
  clock: Clock,
): Promise<TlsMaterial> {
  const commonName = dnsNames[0] ?? 'Azimuth';
  const names = dnsNames.map((value) => ({ type: 'dns', value }) as const);
  const notBefore = new Date(clock.wallMs() - CLOCK_SKEW_MS);
  return issue(
    authority,
    { commonName, usages: ['serverAuth'], names, addresses, notBefore },
    clock,
  );
}

interface CertificateSubject {
  readonly notBefore: Date;
  readonly commonName: string;
  readonly usages: readonly (keyof typeof X509.ExtendedKeyUsage)[];
  readonly names: readonly { readonly type: 'url' | 'dns'; readonly value: string }[];
  readonly addresses: readonly string[];
}

async function issue(
  authority: AuthorityMaterial,
  { commonName, usages, names, addresses, notBefore }: CertificateSubject,
  clock: Clock,
): Promise<TlsMaterial> {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(authority.certPem);
  const signingKey = await webcrypto.subtle.importKey(
    'pkcs8',
    x509.PemConverter.decodeFirst(authority.keyPem),
    KEY_ALGORITHM,
    false,
    ['sign'],
  );
  const keys = await generateKeys();
  const ipNames = addresses.map((value) => ({ type: 'ip', value }) as const);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${commonName}`,
    issuer: issuer.subject,
    publicKey: keys.publicKey,
    signingKey,
    signingAlgorithm: SIGNING_ALGORITHM,
    notBefore,
    notAfter: new Date(clock.wallMs() + CERTIFICATE_LIFETIME_MS),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      new x509.SubjectAlternativeNameExtension([...names, ...ipNames]),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return {
    caPem: Buffer.from(authority.certPem),
    certPem: Buffer.from(certificate.toString('pem')),
    keyPem: Buffer.from(await privateKeyPem(keys.privateKey)),
  };
}
