import { join } from 'node:path';

import type { FileSystem } from '@azimuth/common';
import { StoreError } from '@azimuth/common';

import type { AddressMap } from './address-map';

/** The roles of a process. The CLI has the role `admin`. */
export const ROLES = ['gateway', 'metadata', 'storage', 'curator', 'replication', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** The identity of a process, from its certificate. */
export interface PeerIdentity {
  readonly clusterId: string;
  readonly zone: string;
  readonly role: Role;
  readonly nodeId: string;
}

/** A node's certificate and key, and the private CA that signed all certificates of the cluster. */
export interface TlsMaterial {
  readonly caPem: Buffer;
  readonly certPem: Buffer;
  readonly keyPem: Buffer;
  /** Maps advertised to dialed addresses. Kept here, so that no connection can bypass it. */
  readonly addressMap?: AddressMap;
}

/** Reads a node's CA, certificate and key. @throws StoreError UNAUTHENTICATED if unreadable */
export function loadTlsMaterial(
  files: FileSystem,
  directory: string,
  addressMap: AddressMap = {},
): TlsMaterial {
  const read = (file: string): Buffer => {
    const path = join(directory, file);
    try {
      return files.readFileSync(path);
    } catch (error) {
      throw new StoreError('UNAUTHENTICATED', { reason: `cannot read ${path}` }, error);
    }
  };
  return {
    caPem: read('ca.pem'),
    certPem: read('node.pem'),
    keyPem: read('node-key.pem'),
    addressMap,
  };
}

/** The URI in the certificate's subject alternative name. */
export function identityUri(identity: PeerIdentity): string {
  return `azimuth://${identity.clusterId}/${identity.zone}/${identity.role}/${identity.nodeId}`;
}

const IDENTITY_URI = /^azimuth:\/\/([0-9a-f]{32})\/([a-z0-9-]+)\/([a-z]+)\/([a-z0-9-]+)$/;

/** Parses a certificate's identity URI; null when it is not an Azimuth identity. */
export function parseIdentityUri(uri: string): PeerIdentity | null {
  const match = IDENTITY_URI.exec(uri);
  if (match === null) return null;
  const [, clusterId = '', zone = '', roleName, nodeId = ''] = match;
  const role = ROLES.find((known) => known === roleName);
  return role === undefined ? null : { clusterId, zone, role, nodeId };
}

/** The part of a peer's verified certificate that names it. */
export interface Certificate {
  readonly subjectaltname?: string | undefined;
}

/**
 * The identity in a verified certificate, from Node's `subjectaltname` text. Null when there is no
 * identity. Also null when there are several, because the result must not depend on their order.
 */
export function identityOfCertificate(certificate: Certificate): PeerIdentity | null {
  const names = (certificate.subjectaltname ?? '').split(', ');
  const identities = names
    .filter((name) => name.startsWith('URI:azimuth://'))
    .map((name) => parseIdentityUri(name.slice('URI:'.length)));
  return identities.length === 1 ? (identities[0] ?? null) : null;
}

export interface ExpectedPeer {
  readonly clusterId: string;
  readonly expectedRole: Role;
  /** The node id that the peer's certificate must name. If absent, any id is accepted. */
  readonly expectedNodeId?: string | undefined;
}

/** Returns an error unless the certificate, whose chain is verified, names the expected peer. */
export function checkPeerIdentity(
  certificate: Certificate,
  expected: ExpectedPeer,
): Error | undefined {
  const identity = identityOfCertificate(certificate);
  if (
    identity?.clusterId === expected.clusterId &&
    identity.role === expected.expectedRole &&
    (expected.expectedNodeId === undefined || identity.nodeId === expected.expectedNodeId)
  ) {
    return undefined;
  }
  return new StoreError('UNAUTHENTICATED', {
    reason: 'the certificate belongs to another process',
    expected: `${expected.clusterId}/${expected.expectedRole}/${expected.expectedNodeId ?? '*'}`,
    presented:
      identity === null
        ? 'no identity'
        : `${identity.clusterId}/${identity.role}/${identity.nodeId}`,
  });
}
