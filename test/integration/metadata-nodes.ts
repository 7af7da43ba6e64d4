import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { createMetadataClient } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { silentLogger, systemClock, systemRandom } from '@azimuth/common';
import type { MetadataPeer, Service } from '@azimuth/common';
import { createAuthority, issueCertificate, systemRpc } from '@azimuth/rpc';
import type { AuthorityMaterial, Role, TlsMaterial } from '@azimuth/rpc';
import { systemHost } from '@azimuth/runtime';
import { runServer } from '@azimuth/server';
import { freePort } from '@azimuth/testkit';

export const CLUSTER_ID = '0123456789abcdef0123456789abcdef';
export const ZONES = ['a', 'b', 'c'];

/**
 * Metadata nodes that run in this process. They communicate over sockets, and each has its own
 * directory.
 */
export class MetadataCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'azimuth-metadata-'));
  readonly nodes = new Map<string, Service>();
  peers: MetadataPeer[] = [];
  #authority: AuthorityMaterial | null = null;

  async start(): Promise<void> {
    await this.prepare();
    await Promise.all(this.peers.map(({ nodeId }) => this.startNode(nodeId)));
  }

  /** Makes one node for each zone. Does not start them. */
  async prepare(): Promise<void> {
    this.#authority = await createAuthority(CLUSTER_ID, systemClock);
    for (const zone of ZONES) this.peers.push(await this.makeNode(`${zone}-metadata-1`, zone));
  }

  /** Creates the certificate and chooses the port of a node. Does not start it. */
  async makeNode(nodeId: string, zone: string): Promise<MetadataPeer> {
    const directory = join(this.directory, nodeId, 'tls');
    mkdirSync(directory, { recursive: true });
    const tls = await this.tls('metadata', zone, nodeId);
    writeFileSync(join(directory, 'ca.pem'), tls.caPem);
    writeFileSync(join(directory, 'node.pem'), tls.certPem);
    writeFileSync(join(directory, 'node-key.pem'), tls.keyPem, { mode: 0o600 });
    return { nodeId, zone, host: '127.0.0.1', port: await freePort() };
  }

  async client(role: Role, nodeId: string): Promise<MetadataAdministration> {
    return createMetadataClient({
      rpc: systemRpc,
      peers: this.peers,
      tls: await this.tls(role, 'a', nodeId),
      clusterId: CLUSTER_ID,
      clock: systemClock,
      random: systemRandom,
      logger: silentLogger,
    });
  }

  tls(role: Role, zone: string, nodeId: string): Promise<TlsMaterial> {
    const identity = { clusterId: CLUSTER_ID, zone, role, nodeId };
    return issueCertificate(this.#authority!, { identity, addresses: ['127.0.0.1'] }, systemClock);
  }

  startNode(nodeId: string): Promise<void> {
    return this.startPeer(this.peers.find((each) => each.nodeId === nodeId)!);
  }

  async startPeer(peer: MetadataPeer, more: Record<string, unknown> = {}): Promise<void> {
    const flags = { roles: ['metadata'], ...this.#settingsOf(peer), ...more };
    this.nodes.set(peer.nodeId, await runServer({ flags }, systemHost));
  }

  /** Starts all nodes as one server, from a settings file that lists their own files. */
  async startListed(): Promise<void> {
    const write = (name: string, settings: object): string => {
      const path = join(this.directory, `${name}.json`);
      writeFileSync(path, JSON.stringify(settings));
      return path;
    };
    const nodes = this.peers.map((peer) => ({
      role: 'metadata',
      config: write(peer.nodeId, this.#settingsOf(peer)),
    }));
    this.nodes.set('list', await runServer({ file: write('list', { nodes }) }, systemHost));
  }

  #settingsOf(peer: MetadataPeer): object {
    const { nodeId } = peer;
    return {
      clusterId: CLUSTER_ID,
      nodeId,
      zone: peer.zone,
      tlsDirectory: join(this.directory, nodeId, 'tls'),
      dataDirectory: join(this.directory, nodeId, 'data'),
      metadataPeers: this.peers,
      rpcPort: peer.port,
      zones: ZONES,
      indexGroups: 2,
      logLevel: 'silent',
    };
  }

  async stopNode(nodeId: string): Promise<void> {
    await this.nodes.get(nodeId)?.close();
    this.nodes.delete(nodeId);
  }

  async stop(): Promise<void> {
    for (const nodeId of [...this.nodes.keys()]) await this.stopNode(nodeId);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
