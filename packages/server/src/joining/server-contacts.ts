import { createMetadataClient } from '@azimuth/cluster-client';
import { formatAddress, hasCode, mapLimited, StoreError, untilBeatMs } from '@azimuth/common';
import type { MetadataPeer } from '@azimuth/common';
import { decodeRecord, encodeRecord, serverNameOf } from '@azimuth/records';
import type { Greeting, SessionRequest } from '@azimuth/records';
import { askIdentity, SessionClient } from '@azimuth/rpc';
import type { Address, PeerIdentity, TlsMaterial } from '@azimuth/rpc';

import { identityOf, openIssuer } from '../server-certificates';
import type { Issue } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import type { ServerContext } from '../server-context';
import { knownMetadataNodes } from '../server-state';
import { NO_CLUSTER, peerOf } from './first-step';
import { tellStranger } from './former-cluster';

const ROUND_MS = 400;
const ROUNDS_PER_GREETING = 5;
const PROBES_IN_PARALLEL = 16;
const ASK_TIMEOUT_MS = 1_000;
const GREETING_TIMEOUT_MS = 5_000;
/** A server that is slow under load is suspected too. More handshakes would make it slower. */
const IDENTITY_KEPT_MS = 5_000;

/** Finds out who answers at the addresses of the cluster's servers, when something is wrong. */
export class ServerContacts {
  /** The metadata ports of the servers that the cluster reports as down, by name. */
  readonly down = new Map<string, Address>();
  /** True while the watch of `root` fails. A server without roles has no other sign of trouble. */
  isOutOfTouch = false;
  readonly #context: ServerContext;
  readonly #tls: TlsMaterial;
  /** The metadata nodes that answer at an address of `join`, and not at their recorded one. */
  readonly #moved = new Map<string, MetadataPeer>();
  readonly #identities = new Map<string, { identity: PeerIdentity; askedMs: number }>();
  /** The metadata nodes that Raft has failed to reach since the last round, by address. */
  readonly #unreachable = new Map<string, Address>();
  readonly #warnings = new Set<string>();
  #issuer: Promise<Issue> | null = null;

  /** @param tls the identity of this server as an admin */
  constructor(context: ServerContext, tls: TlsMaterial) {
    this.#context = context;
    this.#tls = tls;
    // The cluster needs seconds to report a server as down, and a wiped one is back before that.
    context.nodes.local.onUnreachable = (address) => {
      this.#unreachable.set(formatAddress(address), address);
      // Another process may answer there now.
      this.#identities.delete(formatAddress(address));
    };
  }

  /**
   * A copy beside its original would take turns with it under one name.
   *
   * @throws StoreError ALREADY_EXISTS when this server runs at another address
   */
  async requireNoTwin(): Promise<void> {
    const { config, state } = this.#context;
    const { name, address, membership } = state.current;
    // A founder that has never run has just been greeted under its own id. Its peers wait for it.
    if (membership === 'founding' && address === null) return;
    const places = [...(address === null ? [] : [address]), ...(await this.#recordedPlaces())];
    for (const { host, port } of places) {
      if (host === config.host && port === config.port) continue;
      const offsets = [PORT_OFFSETS.metadata, PORT_OFFSETS.storage];
      const asked = offsets.map((offset) => this.#identityAt({ host, port: port + offset }));
      const isTwin = (await Promise.all(asked)).some(
        (other) =>
          other?.clusterId === state.cluster.clusterId &&
          (other.role === 'metadata' ? serverNameOf(other.nodeId) : other.nodeId) === name,
      );
      if (!isTwin) continue;
      throw new StoreError('ALREADY_EXISTS', {
        reason: `the server ${name} is running at ${formatAddress({ host, port })}; ${config.data} is a copy of it`,
        hint: 'stop one of the two; an additional server needs an empty directory and --join',
      });
    }
  }

  /**
   * The only voter greets the servers of `join`, and its metadata node judges their answers. An old
   * copy at a new address learns only this way that it is one, because nobody calls it there.
   */
  async greetJoinListIfAlone(): Promise<void> {
    const { config, state } = this.#context;
    if (config.join.length === 0 || (await this.#greetOwnNode(null))?.isAlone !== true) return;
    await mapLimited(config.join, PROBES_IN_PARALLEL, async ({ host, port }) => {
      const address = { host, port: port + PORT_OFFSETS.metadata };
      const other = await this.#identityAt(address);
      if (other?.clusterId !== state.cluster.clusterId) return;
      if (other.nodeId === state.current.metadataId) return;
      await this.#greetOwnNode(await this.#greet(address, other.clusterId, this.#tls));
    });
  }

  /** Runs until `signal` aborts. Calls `onMoved` when the nodes must start with new addresses. */
  async watch(signal: AbortSignal, onMoved: () => void): Promise<void> {
    const { state, nodes, clock } = this.#context;
    for (let round = 0; !signal.aborted; round += 1) {
      if (round % ROUNDS_PER_GREETING === 1) await this.greetJoinListIfAlone();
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
      // On a busy machine this takes longer than a wiped server listens, so it cannot wait for one.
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
    return nodes.names.length > 0 ? nodes.whyNotReady() === null : !this.isOutOfTouch;
  }

  /** Puts the new addresses into the state. The cluster may still report the old ones. */
  recordMoves(): void {
    const { state } = this.#context;
    const peers = [...state.cluster.metadataPeers, ...this.#moved.values()];
    const metadataPeers = [...new Map(peers.map((peer) => [peer.nodeId, peer])).values()];
    state.change({ cluster: { ...state.cluster, metadataPeers } });
  }

  /** Returns true when `join` has led to a metadata node that cannot be reached otherwise. */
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
      // `join` may have another name for the same address. One lost answer must not cause a
      // restart.
      const recorded = known.length > 0 ? known : others;
      if ((await this.#isAnyAnswering(recorded)) || (await this.#isAnyAnswering(recorded)))
        continue;
      this.#context.logger.warn({ peer }, 'found a metadata node at a new address');
      this.#moved.set(peer.nodeId, peer);
      hasMoved = true;
    }
    return hasMoved;
  }

  async #isAnyAnswering(peers: readonly MetadataPeer[]): Promise<boolean> {
    const identities = await Promise.all(peers.map((peer) => this.#identityAt(peer)));
    return identities.some((other, index) => other?.nodeId === peers[index]?.nodeId);
  }

  /**
   * Greets a metadata node that is no member: an old copy with a former id, or a wiped server that
   * has founded a cluster. Raft never reaches those, so they would not learn that they are wrong.
   * Or it is this server that has missed a restore, after which all metadata nodes have new ids.
   */
  async #visit({ host, port }: Address, signal: AbortSignal): Promise<void> {
    const { state } = this.#context;
    const { clusterId } = state.cluster;
    if (signal.aborted) return;
    const other = await this.#identityAt({ host, port }, () =>
      tellStranger(this.#context, { host, port }),
    );
    if (other?.role !== 'metadata' || other.clusterId === NO_CLUSTER) return;
    const isForeign = other.clusterId !== clusterId;
    const known = knownMetadataNodes(state.current);
    if (!isForeign && known.some(({ nodeId }) => nodeId === other.nodeId)) return;
    if (isForeign) this.#warnOnce('another cluster runs at', { host, port });
    const guest = { ...identityOf(state, 'admin'), clusterId: other.clusterId };
    const tls = isForeign ? await (await this.#openIssuer())(guest) : this.#tls;
    const answer = await this.#greet({ host, port }, other.clusterId, tls);
    const isRecovered = (answer?.recoveryEpoch ?? 0) > this.#context.nodes.local.seen.recoveryEpoch;
    if (isRecovered && !isForeign) this.#moved.set(other.nodeId, peerOf({ ...other, host, port }));
  }

  #openIssuer(): Promise<Issue> {
    return (this.#issuer ??= openIssuer(this.#context.keys, this.#context));
  }

  /**
   * Greets a metadata node of `clusterId`. Returns null without an answer; a later round retries.
   */
  async #greet(address: Address, clusterId: string, tls: TlsMaterial): Promise<Greeting | null> {
    const { clock, random } = this.#context;
    const request = this.#requestWith(await this.#greetOwnNode(null));
    const peer = {
      ...this.#context,
      ...address,
      tls,
      clusterId,
      expectedRole: 'metadata' as const,
    };
    const session = new SessionClient(peer, { clock, random });
    const answer = await session.call(request, GREETING_TIMEOUT_MS).catch(() => undefined);
    session.close();
    return greetingIn(answer);
  }

  /** Passes `other` to this server's metadata node. Returns its greeting; null without a node. */
  async #greetOwnNode(other: Greeting | null): Promise<Greeting | null> {
    const { state, nodes } = this.#context;
    const handle = nodes.local.metadata.get(state.current.metadataId);
    // It rejects while its worker is being replaced.
    const answer = handle?.(this.#requestWith(other), identityOf(state, 'admin'));
    return greetingIn(await answer?.catch(() => undefined));
  }

  #requestWith(greeting: Greeting | null): Buffer {
    const { clusterId } = this.#context.state.cluster;
    return encodeRecord({ kind: 'greet', clusterId, greeting } satisfies SessionRequest);
  }

  /** The S3 addresses under which the cluster knows this server, if it answers at once. */
  async #recordedPlaces(): Promise<Address[]> {
    const { state } = this.#context;
    const { name, metadataId } = state.current;
    const peers = state.cluster.metadataPeers.filter(({ nodeId }) => nodeId !== metadataId);
    if (peers.length === 0) return [];
    const { clusterId } = state.cluster;
    const client = createMetadataClient({ ...this.#context, clusterId, peers, tls: this.#tls });
    const options = { timeoutMs: ASK_TIMEOUT_MS };
    try {
      const statuses = await client.status(options);
      if (statuses.every(({ groups }) => groups[0]?.leader == null)) return [];
      const answer = await client.watch({ since: 0, waitMs: 0, withIdentities: false }, options);
      const { nodes = [], metadataNodes = [] } = answer.kind === 'unchanged' ? {} : answer.map;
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

  /** Returns null when nobody with our secret answers. */
  async #identityAt(
    { host, port }: Address,
    onStranger?: () => Promise<void>,
  ): Promise<PeerIdentity | null> {
    const [key, askedMs] = [formatAddress({ host, port }), this.#context.clock.monotonicMs()];
    const kept = this.#identities.get(key);
    if (kept !== undefined && askedMs - kept.askedMs < IDENTITY_KEPT_MS) return kept.identity;
    try {
      const identity = await askIdentity({ host, port }, { ...this.#context, tls: this.#tls });
      if (identity.clusterId !== NO_CLUSTER) this.#identities.set(key, { identity, askedMs });
      return identity;
    } catch (error) {
      if (hasCode(error, 'UNAUTHENTICATED')) {
        this.#warnOnce('another cluster secret is in use at', { host, port });
        await onStranger?.();
      }
      return null;
    }
  }

  #warnOnce(problem: string, place: Address): void {
    const address = formatAddress(place);
    if (this.#warnings.has(problem + address)) return;
    this.#warnings.add(problem + address);
    this.#context.logger.warn({ address }, `${problem} this address`);
  }
}

function greetingIn(answer: Buffer | undefined): Greeting | null {
  return (answer && (decodeRecord(answer) as { result?: Greeting }).result) ?? null;
}
