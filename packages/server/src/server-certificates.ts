import { createHash } from 'node:crypto';
import { join } from 'node:path';

import { required, encryptText, StoreError, tryDecryptText, writeDurably } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import type { PeerIdentity, Role, TlsMaterial } from '@azimuth/rpc';
import type { Host } from '@azimuth/runtime';

import { credentialsHash } from './cluster-secret';
import type { ClusterKeys } from './cluster-secret';
import { ROLES } from './roles';
import type { ServerConfig } from './server-config';
import type { StateFile } from './server-state';

/** Startup reissues the certificates this often. Each is valid for over two years. */
const RENEWAL_MS = 30 * 86_400_000;
const FILE = 'certificates.sealed';

/** The certificates of all roles of a server, as cached for its next startup and the CLI. */
export interface Certificates {
  /** The cache key. It changes with the subjects, with the CA keys, and at each renewal. */
  readonly issuedFor: string;
  /** The time of issue. Absent in a cache from release 1.0, whose certificates are reissued. */
  readonly issuedMs?: number;
  readonly pems: readonly (readonly [Role, ca: string, certificate: string, key: string])[];
  /** The HMAC of the gateway's root credentials; null without a gateway. */
  readonly credentialsHash: string | null;
}

export type Issue = (identity: PeerIdentity) => Promise<TlsMaterial>;

/** Returns a function that issues TLS certificates which all servers of the cluster trust. */
export async function openIssuer(
  { authoritySeeds }: Pick<ClusterKeys, 'authoritySeeds'>,
  { rpc, clock }: Pick<Host, 'rpc' | 'clock'>,
): Promise<Issue> {
  const authorities = await Promise.all(
    authoritySeeds.map((seed) => rpc.deriveAuthority(seed, clock)),
  );
  const caPem = Buffer.from(authorities.map(({ certPem }) => certPem).join('\n'));
  const signer = required(authorities[0], 'authority');
  return async (identity) => ({
    ...(await rpc.issueCertificate(signer, { identity, addresses: [] }, clock)),
    caPem,
  });
}

export function identityOf({ current, cluster }: StateFile, role: Role): PeerIdentity {
  const nodeId = role === 'metadata' ? current.metadataId : current.name;
  return { clusterId: cluster.clusterId, zone: current.zone, role, nodeId };
}

interface IssuerContext extends Pick<Host, 'files' | 'rpc' | 'clock'> {
  readonly config: ServerConfig;
  readonly keys: ClusterKeys;
  readonly state: StateFile;
}

/** A running server's certificates, kept in memory so that losing their file affects no role. */
export class ServerCertificates {
  readonly #context: IssuerContext;
  #current: Certificates | null = null;

  constructor(context: IssuerContext) {
    this.#context = context;
  }

  /** The certificates in memory, or from disk if `refresh` has not run. @throws UNAUTHENTICATED */
  get current(): Certificates {
    const { files, config, keys } = this.#context;
    return this.#current ?? requireCertificates(files, config.data, keys);
  }

  /** Reissues the certificates if the names in them have changed or their renewal is due. */
  async refresh(): Promise<void> {
    this.#current = await ensureCertificates(this.#context);
  }
}

/**
 * Issues a TLS certificate for each role and the CLI, or reuses cached ones to speed up startup.
 * The cache is encrypted with the cluster secret, so that a stolen copy reveals no private keys.
 */
async function ensureCertificates(context: IssuerContext): Promise<Certificates> {
  const { config, state, keys, files, clock } = context;
  const identities = [...ROLES, 'admin' as const].map((role) => identityOf(state, role));
  const kept = readCertificates(files, config.data, keys);
  // Never move the issue time back. If the clock is wrongly in the past, certificates dated by it
  // could be expired as soon as the clock is corrected.
  const issuedMs = Math.max(clock.wallMs(), kept?.issuedMs ?? 0);
  const period = Math.floor(issuedMs / RENEWAL_MS);
  const seeds = createHash('sha256').update(Buffer.concat(keys.authoritySeeds)).digest('hex');
  const issuedFor = JSON.stringify([identities, seeds, period]);
  const hash = config.roles.includes('gateway') ? credentialsHash(keys) : null;
  if (kept?.issuedMs !== undefined && kept.issuedFor === issuedFor && kept.credentialsHash === hash)
    return kept;
  const issue = await openIssuer(keys, { ...context, clock: { ...clock, wallMs: () => issuedMs } });
  const pems = await Promise.all(
    identities.map(async (identity) => {
      const { caPem, certPem, keyPem } = await issue(identity);
      return [identity.role, String(caPem), String(certPem), String(keyPem)] as const;
    }),
  );
  const certificates: Certificates = { issuedFor, issuedMs, pems, credentialsHash: hash };
  writeDurably(
    files,
    join(config.data, FILE),
    encryptText(keys.fileKey, FILE, JSON.stringify(certificates)),
  );
  return certificates;
}

/** Reads the cached certificates. @throws StoreError UNAUTHENTICATED if they cannot be decrypted */
export function requireCertificates(
  files: FileSystem,
  data: string,
  keys: ClusterKeys,
): Certificates {
  const certificates = readCertificates(files, data, keys);
  if (certificates !== null) return certificates;
  throw new StoreError('UNAUTHENTICATED', {
    reason: `no server has started in ${data} with this cluster secret`,
    hint: `set AZIMUTH_CLUSTER_SECRET as for the server; if it is, restart the server to rewrite ${FILE}`,
  });
}

/** Returns the CA, the certificate and the private key of one role. */
export function tlsOfRole(certificates: Certificates, role: Role): TlsMaterial {
  const pems = certificates.pems.find(([each]) => each === role);
  const [, ca, certificate, key] = required(pems, 'certificate');
  return { caPem: Buffer.from(ca), certPem: Buffer.from(certificate), keyPem: Buffer.from(key) };
}

/** Reads the certificate cache; null if missing, corrupt, or encrypted with another secret. */
function readCertificates(
  files: FileSystem,
  data: string,
  { fileKey }: ClusterKeys,
): Certificates | null {
  const path = join(data, FILE);
  const text = files.existsSync(path)
    ? tryDecryptText(fileKey, FILE, files.readFileSync(path).toString())
    : null;
  return text === null ? null : (JSON.parse(text) as Certificates);
}
