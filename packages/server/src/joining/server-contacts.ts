import { createMetadataClient } from '@azimuth/cluster-client';
import { formatAddress, hasCode, mapLimited, StoreError, untilBeatMs } from '@azimuth/common';
import type { HostPort, MetadataPeer } from '@azimuth/common';
import { decodeRecord, encodeRecord, serverNameOf } from '@azimuth/records';
import type { Handshake, SessionRequest } from '@azimuth/records';
import { fetchIdentity, SessionClient } from '@azimuth/rpc';
import type { PeerIdentity, TlsMaterial } from '@azimuth/rpc';

import { identityOf, openIssuer } from '../server-certificates';
import type { Issue } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';
import { knownMetadataNodes } from '../server-state';
import { NO_CLUSTER, peerOf } from './first-step';
import { notifyForeignServer } from './former-cluster';

const ROUND_MS = 400;
const ROUNDS_PER_HANDSHAKE = 5;
const PROBES_IN_PARALLEL = 16;
const QUERY_TIMEOUT_MS = 1_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
/** How long a peer's identity is cached, to spare an overloaded server more TLS handshakes. */
const IDENTITY_CACHE_TTL_MS = 5_000;

/** Checks who answers at failed peers' addresses, to detect moved, cloned or reset servers. */
export class ServerContacts {
  /** The metadata ports of the servers that the cluster reports as down, by name. */
  readonly down = new Map<string, HostPort>();
  /** True while this server's requests for cluster map updates fail. */
  isDisconnected = false;
  readonly #context: ServerContext;
  readonly #tls: TlsMaterial;
  /** The metadata nodes that respond at a `join` address instead of their recorded one, by id. */
  readonly #moved = new Map<string, MetadataPeer>();
  readonly #identities = new Map<string, { identity: PeerIdentity; fetchedMs: number }>();
  /** The metadata nodes to probe next, because Raft failed to reach them. Keyed by address. */
  readonly #unreachable = new Map<string, HostPort>();
  readonly #warnings = new Set<string>();
  #issuer: Promise<Issue> | null = null;

  /** @param tls the identity of this server as an admin */
  constructor(context: ServerContext, tls: TlsMaterial) {
    this.#context = context;
    this.#tls = tls;
    // Probe a peer as soon as Raft cannot reach it. A wiped peer is back before it is marked down,
    // and serves as a new cluster unless it hears from us quickly.
    context.nodes.local.onUnreachable = (address) => {
      this.#unreachable.set(formatAddress(address), address);
      // Drop the cached identity: another process may be listening there now.
      this.#identities.delete(formatAddress(address));
    };
  }

  /**
   * Refuses to start a clone of a running server, since both would register under one name.
   *
   * @throws StoreError ALREADY_EXISTS when this server runs at another address
   */
  async requireNoClone(): Promise<void> {
    const { config, state } = this.#context;
    const { name, address, membership } = state.current;
    // This is a founding member's first startup, so its peers have just confirmed its identity.
    if (membership === 'founding' && address === null) return;
    const addresses = [
      ...(address === null ? [] : [address]),
      ...(await this.#recordedAddresses()),
    ];
    for (const { host, port } of addresses) {
      if (host === config.host && port === config.port) continue;
      const offsets = [PORT_OFFSETS.metadata, PORT_OFFSETS.storage];
      const identities = offsets.map((offset) => this.#identityAt({ host, port: port + offset }));
      const isClone = (await Promise.all(identities)).some(
        (other) =>
          other?.clusterId === state.cluster.clusterId &&
          (other.role === 'metadata' ? serverNameOf(other.nodeId) : other.nodeId) === name,
      );
      if (!isClone) continue;
      throw new StoreError('ALREADY_EXISTS', {
        reason: `the server ${name} is running at ${formatAddress({ host, port })}; ${config.data} is a copy of it`,
        hint: 'stop one of the two; an additional server needs an empty directory and --join',
      });
    }
  }

  /**
   * If this server is the only Raft voter, compares its log with the `--join` servers. Only this
   * detects that it was restored from an old copy at a new address, where no peer contacts it.
   */
  async handshakeIfSoleVoter(): Promise<void> {
    const { config, state } = this.#context;
    if (config.join.length === 0 || (await this.#handshakeLocally(null))?.isAlone !== true) return;
    await mapLimited(config.join, PROBES_IN_PARALLEL, async ({ host, port }) => {
      const address = { host, port: port + PORT_OFFSETS.metadata };
      const other = await this.#identityAt(address);
      if (other?.clusterId !== state.cluster.clusterId) return;
      if (other.nodeId === state.current.metadataId) return;
      await this.#handshakeLocally(await this.#handshakeWith(address, other.clusterId, this.#tls));
    });
  }

  /** Probes unreachable peers until `signal` aborts. Calls `onMoved` if one has a new address. */
  async watch(signal: AbortSignal, onMoved: () => void): Promise<void> {
    const { state, nodes, clock } = this.#context;
    for (let round = 0; !signal.aborted; round += 1) {
      if (round % ROUNDS_PER_HANDSHAKE === 1) await this.handshakeIfSoleVoter();
      const isReady = this.#isReady();
      if ((round === 0 || !isReady) && (await this.#readJoinList())) {
        onMoved();
        return;
      }
      const isHost = state.current.indexHosts?.some(
        ({ nodeId }) => nodeId === state.current.metadataId,
      );
      const isReporter = nodes.names.includes('metadata') && isHost !== true;
      const suspects = [
        ...this.#unreachable.values(),
        ...(isReporter ? this.down.values() : []),
        ...(isReady ? [] : state.cluster.metadataPeers),
      ];
      this.#unreachable.clear();
      const addresses = [...new Map(suspects.map((each) => [formatAddress(each), each])).values()];
      // Loading the certificate issuer can be slow, so do it in advance. A peer that restarted with
      // empty disks waits only briefly for our handshake before it serves as a new cluster.
      if (isReady && addresses.length > 0) await this.#openIssuer();
      const movedCount = this.#moved.size;
      await mapLimited(addresses, PROBES_IN_PARALLEL, (address) => this.#visit(address, signal));
      if (this.#moved.size > movedCount) {
        onMoved();
        return;
      }
      const isCalm = isReady && addresses.length === 0;
      await clock.sleep(isCalm ? untilBeatMs(clock) : ROUND_MS, signal).catch(() => undefined);
    }
  }

  #isReady(): boolean {
    const { nodes } = this.#context;
    return nodes.names.length > 0 ? nodes.whyNotReady() === null : !this.isDisconnected;
  }

  /** Persists the addresses of the metadata nodes that were found at a new address. */
  recordMoves(): void {
    const { state } = this.#context;
    const peers = [...state.cluster.metadataPeers, ...this.#moved.values()];
    const metadataPeers = [...new Map(peers.map((peer) => [peer.nodeId, peer])).values()];
    state.change({ cluster: { ...state.cluster, metadataPeers } });
  }

  /** Asks who listens at each `--join` address. True if a metadata node has a new address. */
  async #readJoinList(): Promise<boolean> {
    const { config, state } = this.#context;
    const { clusterId, metadataPeers } = state.cluster;
    const others = metadataPeers.filter(({ nodeId }) => nodeId !== state.current.metadataId);
    const found = await mapLimited(config.join, PROBES_IN_PARALLEL, async (server) => {
      const address = { host: server.host, port: server.port + PORT_OFFSETS.metadata };
      const other = await this.#identityAt(address);
      if (other?.clusterId === clusterId) return [peerOf({ ...other, ...address })];
      if (other === null ? others.length === 0 : other.clusterId !== NO_CLUSTER) {
        this.#warnOnce('--join is ignored: this server already has a cluster, without', server);
      }
      return [];
    });
    let hasMoved = false;
    for (const peer of found.flat()) {
      if (peer.nodeId === state.current.metadataId || this.#moved.has(peer.nodeId)) continue;
      const known = others.filter(({ nodeId }) => nodeId === peer.nodeId);
      if (known.some(({ host, port }) => host === peer.host && port === peer.port)) continue;
      // `--join` may name a second address of a peer that has not moved. Adopting it restarts this
      // server's services, so first probe twice whether the peer still responds at its recorded
      // address (or, for an unknown peer, whether any recorded peer does).
      const recorded = known.length > 0 ? known : others;
      if ((await this.#isAnyResponding(recorded)) || (await this.#isAnyResponding(recorded)))
        continue;
      this.#context.logger.warn({ peer }, 'found a metadata node at a new address');
      this.#moved.set(peer.nodeId, peer);
      hasMoved = true;
    }
    return hasMoved;
  }

  async #isAnyResponding(peers: readonly MetadataPeer[]): Promise<boolean> {
    const identities = await Promise.all(peers.map((peer) => this.#identityAt(peer)));
    return identities.some((other, index) => other?.nodeId === peers[index]?.nodeId);
  }

  /**
   * Handshakes with a metadata node that is not a known member, to tell it that it is stale. It may
   * be a rolled-back replica, or a wiped server that bootstrapped its own cluster. Raft contacts
   * only members, so the node would not find out otherwise. Its reply may instead show that we are
   * the stale one, because the cluster went through a disaster recovery without us.
   */
  async #visit({ host, port }: HostPort, signal: AbortSignal): Promise<void> {
    const { state } = this.#context;
    const { clusterId } = state.cluster;
    if (signal.aborted) return;
    const other = await this.#identityAt({ host, port }, () =>
      notifyForeignServer(this.#context, { host, port }),
    );
    if (other?.role !== 'metadata' || other.clusterId === NO_CLUSTER) return;
    const isForeign = other.clusterId !== clusterId;
    const known = knownMetadataNodes(state.current);
    if (!isForeign && known.some(({ nodeId }) => nodeId === other.nodeId)) return;
    if (isForeign) this.#warnOnce('another cluster runs at', { host, port });
    const guest = { ...identityOf(state, 'admin'), clusterId: other.clusterId };
    const tls = isForeign ? await (await this.#openIssuer())(guest) : this.#tls;
    const response = await this.#handshakeWith({ host, port }, other.clusterId, tls);
    const isRecovered =
      (response?.recoveryEpoch ?? 0) > this.#context.nodes.local.seen.recoveryEpoch;
    if (isRecovered && !isForeign) this.#moved.set(other.nodeId, peerOf({ ...other, host, port }));
  }

  #openIssuer(): Promise<Issue> {
    return (this.#issuer ??= openIssuer(this.#context.keys, this.#context));
  }

  /** Handshakes with a metadata node. Returns null without a response; a later round retries. */
  async #handshakeWith(
    address: HostPort,
    clusterId: string,
    tls: TlsMaterial,
  ): Promise<Handshake | null> {
    const { clock, random } = this.#context;
    const request = this.#requestWith(await this.#handshakeLocally(null));
    const peer = {
      ...this.#context,
      ...address,
      tls,
      clusterId,
      expectedRole: 'metadata' as const,
    };
    const session = new SessionClient(peer, { clock, random });
    const response = await session.call(request, HANDSHAKE_TIMEOUT_MS).catch(() => undefined);
    session.close();
    return decodeHandshake(response);
  }

  /** Sends a peer's Raft log summary to our metadata node, if any, and returns that node's. */
  async #handshakeLocally(other: Handshake | null): Promise<Handshake | null> {
    const { state, nodes } = this.#context;
    const handle = nodes.local.metadata.get(state.current.metadataId);
    // Ignore a failed call, which is expected while the metadata worker restarts.
    const response = handle?.(this.#requestWith(other), identityOf(state, 'admin'));
    return decodeHandshake(await response?.catch(() => undefined));
  }

  #requestWith(greeting: Handshake | null): Buffer {
    const { clusterId } = this.#context.state.cluster;
    return encodeRecord({ kind: 'greet', clusterId, greeting } satisfies SessionRequest);
  }

  /** Asks the peers for this server's S3 addresses in the cluster map; empty if that fails. */
  async #recordedAddresses(): Promise<HostPort[]> {
    const { state } = this.#context;
    const { name, metadataId } = state.current;
    const peers = state.cluster.metadataPeers.filter(({ nodeId }) => nodeId !== metadataId);
    if (peers.length === 0) return [];
    const { clusterId } = state.cluster;
    const client = createMetadataClient({ ...this.#context, clusterId, peers, tls: this.#tls });
    const options = { timeoutMs: QUERY_TIMEOUT_MS };
    try {
      const statuses = await client.status(options);
      if (statuses.every(({ groups }) => groups[0]?.leader == null)) return [];
      const response = await client.watch({ since: 0, waitMs: 0, withIdentities: false }, options);
      const { nodes = [], metadataNodes = [] } = response.kind === 'unchanged' ? {} : response.map;
      return [
        ...nodes
          .filter(({ nodeId }) => nodeId === name)
          .map(({ host, rpcPort }) => ({ host, port: rpcPort - PORT_OFFSETS.storage })),
        ...metadataNodes
          .filter(({ nodeId }) => serverNameOf(nodeId) === name)
          .map(({ host, port }) => ({ host, port: port - PORT_OFFSETS.metadata })),
      ];
    } catch (error) {
      if (error instanceof StoreError) return [];
      throw error;
    } finally {
      await client.close();
    }
  }

  /** The cached TLS identity at an address; null when no peer with our cluster secret responds. */
  async #identityAt(
    { host, port }: HostPort,
    onForeignSecret?: () => Promise<void>,
  ): Promise<PeerIdentity | null> {
    const [key, fetchedMs] = [formatAddress({ host, port }), this.#context.clock.monotonicMs()];
    const kept = this.#identities.get(key);
    if (kept !== undefined && fetchedMs - kept.fetchedMs < IDENTITY_CACHE_TTL_MS)
      return kept.identity;
    try {
      const identity = await fetchIdentity({ host, port }, { ...this.#context, tls: this.#tls });
      if (identity.clusterId !== NO_CLUSTER) this.#identities.set(key, { identity, fetchedMs });
      return identity;
    } catch (error) {
      if (hasCode(error, 'UNAUTHENTICATED')) {
        this.#warnOnce('another cluster secret is in use at', { host, port });
        await onForeignSecret?.();
      }
      return null;
    }
  }

  #warnOnce(problem: string, peer: HostPort): void {
    const address = formatAddress(peer);
    if (this.#warnings.has(problem + address)) return;
    this.#warnings.add(problem + address);
    this.#context.logger.warn({ address }, `${problem} this address`);
  }
}

function decodeHandshake(response: Buffer | undefined): Handshake | null {
  return (response && (decodeRecord(response) as { result?: Handshake }).result) ?? null;
}
