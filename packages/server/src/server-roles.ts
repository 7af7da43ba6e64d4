import { once } from 'node:events';
import { resolve } from 'node:path';

import { createMetadataClient, LocalNodes } from '@azimuth/cluster-client';
import type { Staleness } from '@azimuth/cluster-client';
import { StoreError, waitForDescriptors, withAnySignal } from '@azimuth/common';
import type { Handshake } from '@azimuth/records';
import type { TlsMaterial } from '@azimuth/rpc';

import { contactsOf } from './joining/first-step';
import { HistoryFiles } from './joining/history-files';
import { followMembership, quarantineReplica, startReplica } from './joining/metadata-membership';
import { requireNoMissedRecovery } from './joining/missed-recovery';
import { hasLog } from './joining/replica-directory';
import { ServerContacts } from './joining/server-contacts';
import { ROLES } from './roles';
import { identityOf, tlsOfRole } from './server-certificates';
import type { ServerContext } from './server-context';
import { diskPaths, readDisks } from './server-disks';
import { SECOND_CLUSTER, secondClusterHint } from './server-state';
import { startNode } from './start-node';

/**
 * Startup delay of a node that sees itself as the only Raft voter. It may really be a wiped or
 * rolled-back member of a larger cluster, whose other members need time to contact it.
 */
const LISTEN_MS = 1_200;
const REJOIN_TIMEOUT_MS = 5_000;
const REJOIN_PAUSE_MS = 500;

/** Runs a server's services, and restarts them when needed, as when a peer's address changes. */
export class ServerRoles {
  readonly #context: ServerContext;
  readonly #tls: TlsMaterial;
  readonly #contacts: ServerContacts;
  readonly #histories: HistoryFiles;
  #run = new AbortController();
  #staleness: Staleness | null = null;

  /** `context.certificates` must have been issued already. */
  constructor(context: ServerContext) {
    const { config, state, nodes } = context;
    this.#context = context;
    this.#tls = {
      ...tlsOfRole(context.certificates.current, 'admin'),
      addressMap: config.addressMap,
    };
    this.#contacts = new ServerContacts(context, this.#tls);
    this.#histories = new HistoryFiles(context, diskPaths(config));
    nodes.local.onStale = (staleness) => {
      this.#staleness = staleness;
      this.#run.abort();
      // `newer` is null if this server bootstrapped a new cluster while another lists it as a
      // member. Persist that to block later startups, since the other may not contact us again.
      if (staleness.newer === null) state.change({ secondCluster: staleness.reason });
    };
    // A disaster recovery can roll back the metadata, so restart all services to drop their caches.
    nodes.local.seen.onRecovery = () => this.#run.abort();
  }

  /**
   * Starts all configured roles.
   *
   * @param isNewSecret true if the cluster secret was just created. No former peer can then reach
   *   this server by RPC to report that it was wiped, so startup does not wait for such a call.
   * @throws StoreError ALREADY_EXISTS when a clone of this server runs; the errors of the roles
   */
  async start(isNewSecret = false): Promise<void> {
    const context = this.#context;
    const { config, state, nodes, clock } = context;
    const { signal } = this.#run;
    await this.#histories.load([...context.disks.unread.keys()]);
    await this.#contacts.requireNoClone();
    state.change({ address: { host: config.host, port: config.port } });
    if (hasLog(this.#context.files, config.data) || state.current.membership === 'founding')
      await startReplica(context);
    // A sole Raft voter may be a wiped or rolled-back member of a larger cluster. So it gives
    // former peers `LISTEN_MS` to contact it before it acknowledges any write or deletes any shard.
    const isAlone = state.current.hasReplica && state.cluster.metadataPeers.length === 1;
    // `isBusy` delays the first heartbeat, so that peers send no requests while starting the roles
    // blocks this thread. Not needed without peers, or if the roles run in worker processes.
    nodes.isBusy = !isAlone && context.launch === null;
    const listened = clock.sleep(isAlone && !isNewSecret ? LISTEN_MS : 0, signal).catch(() => null);
    await this.#contacts.handshakeIfSoleVoter();
    for (const role of ROLES.filter((each) => each !== 'metadata' && config.roles.includes(each))) {
      if (role !== 'storage') await listened;
      if (signal.aborted) return;
      await startNode(context, role);
      if (role === 'storage') await this.#recordDisks();
    }
    await listened;
    nodes.isBusy = false;
    if (!signal.aborted) nodes.waitsFor = null;
  }

  /** Stops all roles. Saves the last known Raft position in parallel, as a disk may hang. */
  async stop(): Promise<void> {
    const { nodes } = this.#context;
    await Promise.all([nodes.close(), this.#histories.replace(nodes.local.seen.current)]);
  }

  /** Records newly formatted disks in the server state. Unreadable disks stay recorded. */
  async #recordDisks(): Promise<void> {
    const { config, state, disks } = this.#context;
    const hung = [...disks.unread.keys()];
    const { found } = await readDisks(
      diskPaths(config).filter((path) => !hung.includes(resolve(path))),
      this.#context,
    );
    const unseen = state.current.disks.filter(
      (disk) => !found.some(({ diskId }) => diskId === disk.diskId),
    );
    state.change({ disks: [...found.map(({ path, diskId }) => ({ path, diskId })), ...unseen] });
    await this.#histories.load(hung);
    this.#histories.detectRolledBackDisks();
  }

  /** Restarts services, e.g. after disaster recovery, until `stopped`. Rejects if that fails. */
  async supervise(stopped: AbortSignal): Promise<void> {
    const context = this.#context;
    const { nodes } = context;
    const isStopped = (): boolean => stopped.aborted;
    for (;;) {
      await withAnySignal([stopped, this.#run.signal], (signal) =>
        Promise.all([
          followMembership(context, this.#contacts, signal),
          this.#contacts.watch(signal, () => this.#run.abort()),
          this.#histories.keep(signal),
        ]),
      );
      if (isStopped()) return;
      context.logger.info({}, 'restarting all roles');
      await this.stop();
      await waitForDescriptors(context, stopped);
      if (this.#staleness !== null) await this.#recover(this.#staleness, stopped);
      if (isStopped()) return;
      [this.#run, this.#staleness] = [new AbortController(), null];
      nodes.waitsFor = 'its start';
      this.#contacts.recordMoves();
      await context.certificates.refresh();
      await this.start();
    }
  }

  /** Rejoins the cluster after our metadata was found rolled back. Ends early on `stopped`. */
  async #recover({ reason, newer }: Staleness, stopped: AbortSignal): Promise<void> {
    const { config, nodes, clock, logger } = this.#context;
    if (newer === null) {
      logger.error({ reason, hint: secondClusterHint(config.data) }, SECOND_CLUSTER);
      nodes.waitsFor = `an operator: ${reason}`;
      if (!stopped.aborted) await once(stopped, 'abort');
      return;
    }
    const quorum = `a quorum of the servers with the newer metadata: ${reason}`;
    nodes.waitsFor = quorum;
    for (let round = 0; !stopped.aborted && !(await this.#rejoin(newer, stopped)); round += 1) {
      const hint = 'see "A rolled-back server" in docs/operations/server.md';
      if (round === 0 && nodes.waitsFor === quorum)
        logger.error({ reason, hint }, 'cannot rejoin: the others have no quorum');
      await clock.sleep(REJOIN_PAUSE_MS, stopped).catch(() => undefined);
    }
  }

  /**
   * Quarantines our outdated metadata replica, to rebuild it from peers. Returns false instead if
   * the members listed in the peer's handshake `newer` have no quorum without us.
   */
  async #rejoin(newer: Handshake, signal: AbortSignal): Promise<boolean> {
    const context = this.#context;
    const { state } = context;
    const newerView = new LocalNodes();
    newerView.seen.advance(newer.history);
    const client = createMetadataClient({
      ...context,
      clusterId: state.cluster.clusterId,
      peers: [...newer.members, newer],
      tls: this.#tls,
      local: newerView.accessFor('admin', identityOf(state, 'admin')),
    });
    try {
      const request = { since: 0, waitMs: 0, withIdentities: false };
      const response = await client.watch(request, { timeoutMs: REJOIN_TIMEOUT_MS, signal });
      if (response.kind !== 'full') return false;
      await requireNoMissedRecovery(context, client);
      const metadataPeers = contactsOf(response.map.metadataNodes);
      state.change({ cluster: { ...state.cluster, metadataPeers } });
    } catch (error) {
      if (error instanceof StoreError) return false;
      throw error;
    } finally {
      await client.close();
    }
    context.nodes.local.seen.advance(newerView.seen.current);
    // The replica counts as stale because it is behind the cluster's log position. Save that
    // position first, so that a restart still knows this if we crash before the quarantine.
    await this.#histories.replace(newerView.seen.current);
    quarantineReplica(context, 'none');
    return true;
  }
}
