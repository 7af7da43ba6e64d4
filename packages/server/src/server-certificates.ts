import { createHash } from 'node:crypto';
import { join } from 'node:path';

import { required, sealText, StoreError, tryOpenText, writeDurably } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import type { PeerIdentity, Role, TlsMaterial } from '@azimuth/rpc';
import type { Host } from '@azimuth/runtime';

import { credentialsHash } from './cluster-secret';
import type { ClusterKeys } from './cluster-secret';
import { ROLES } from './roles';
import type { ServerConfig } from './server-config';
import type { StateFile } from './server-state';

/** A start in a later period issues new certificates. They are valid for more than two years. */
const RENEWAL_MS = 30 * 86_400_000;
const FILE = 'certificates.sealed';

/** The certificates of all roles of a server, as cached for its next startup and the CLI. */
export interface Certificates {
  /** All that the certificates depend on. */
  readonly issuedFor: string;
  /** Absent from release 1.0, whose certificates are not valid before their time of issue. */
  readonly issuedMs?: number;
  readonly pems: readonly (readonly [Role, ca: string, certificate: string, key: string])[];
  /** Names the root credentials of the server's gateway; null without a gateway. */
  readonly credentialsHash: string | null;
}

export type Issue = (identity: PeerIdentity) => Promise<TlsMaterial>;

/** Returns a function that issues certificates which all servers with the secret trust. */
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

/** The certificates of a running server. They stay in memory, so no role depends on the file. */
export class ServerCertificates {
  readonly #context: IssuerContext;
  #current: Certificates | null = null;

  constructor(context: IssuerContext) {
    this.#context = context;
  }

  /** @throws StoreError as `requireCertificates`, only before the first `refresh` */
  get current(): Certificates {
    const { files, config, keys } = this.#context;
    return this.#current ?? requireCertificates(files, config.data, keys);
  }

  /** Issues new certificates if an identity has changed or their renewal is due. */
  async refresh(): Promise<void> {
    this.#current = await ensureCertificates(this.#context);
  }
}

/**
 * Gives each role and the command line a certificate. The file is a cache that shortens the start.
 * The cluster secret seals it, so a copy of the data directory has no identity in the cluster.
 */
async function ensureCertificates(context: IssuerContext): Promise<Certificates> {
  const { config, state, keys, files, clock } = context;
  const identities = [...ROLES, 'admin' as const].map((role) => identityOf(state, role));
  const kept = readCertificates(files, config.data, keys);
  // Certificates from a clock that is years behind would expire when it is corrected.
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
    sealText(keys.fileKey, FILE, JSON.stringify(certificates)),
  );
  return certificates;
}

/** @throws StoreError UNAUTHENTICATED unless the server in `data` last started with this secret */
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

/** Returns null for a file that is missing, damaged, or sealed with another secret. */
function readCertificates(
  files: FileSystem,
  data: string,
  { fileKey }: ClusterKeys,
): Certificates | null {
  const path = join(data, FILE);
  const text = files.existsSync(path)
    ? tryOpenText(fileKey, FILE, files.readFileSync(path).toString())
    : null;
  return text === null ? null : (JSON.parse(text) as Certificates);
}
