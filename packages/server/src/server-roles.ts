import { once } from 'node:events';
import { resolve } from 'node:path';

import { createMetadataClient, LocalNodes } from '@azimuth/cluster-client';
import type { Staleness } from '@azimuth/cluster-client';
import { StoreError, waitForDescriptors, withAnySignal } from '@azimuth/common';
import type { Greeting } from '@azimuth/records';
import type { TlsMaterial } from '@azimuth/rpc';

import { contactsOf } from './joining/first-step';
import { HistoryFiles } from './joining/history-files';
import { followMembership, giveUpReplica, startReplica } from './joining/metadata-membership';
import { requireNoMissedRecovery } from './joining/missed-recovery';
import { hasLog } from './joining/replica-directory';
import { ServerContacts } from './joining/server-contacts';
import { ROLES } from './roles';
import { identityOf, tlsOfRole } from './server-certificates';
import type { ServerContext } from './server-context';
import { diskPaths, readDisks } from './server-disks';
import { SECOND_CLUSTER, secondClusterHint } from './server-state';
import { startNode } from './start-node';

/** Servers that miss this one call it within this time. */
const LISTEN_MS = 1_200;
const REJOIN_TIMEOUT_MS = 5_000;
const REJOIN_PAUSE_MS = 500;

/** Runs the roles of a server that has a cluster, and starts them anew when the server must. */
export class ServerRoles {
  readonly #context: ServerContext;
  readonly #tls: TlsMaterial;
  readonly #contacts: ServerContacts;
  readonly #histories: HistoryFiles;
  /** Aborts when the running roles must stop. */
  #run = new AbortController();
  #staleness: Staleness | null = null;

  /** The server must have its certificates. */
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
      // The other cluster may not be able to say it again after a restart.
      if (staleness.newer === null) state.change({ secondCluster: staleness.reason });
    };
    // The roles must forget their maps, sessions and work from the history that was given up.
    nodes.local.seen.onRecovery = () => this.#run.abort();
  }

  /**
   * @param isNewSecret true when no other server can have the secret of this one
   * @throws StoreError ALREADY_EXISTS beside a twin, and the errors of the roles
   */
  async start(isNewSecret = false): Promise<void> {
    const context = this.#context;
    const { config, state, nodes, clock } = context;
    const { signal } = this.#run;
    await this.#histories.load([...context.disks.unread.keys()]);
    await this.#contacts.requireNoTwin();
    state.change({ address: { host: config.host, port: config.port } });
    if (hasLog(this.#context.files, config.data) || state.current.membership === 'founding')
      await startReplica(context);
    // A server that believes to be alone elects itself. If it is an old copy or has been wiped, it
    // should learn that before it acknowledges a write or deletes a shard.
    const isAlone = state.current.hasReplica && state.cluster.metadataPeers.length === 1;
    // Only other servers can have requests for it yet. Workers do not wait for each other's start.
    nodes.isBusy = !isAlone && context.launch === null;
    const listened = clock.sleep(isAlone && !isNewSecret ? LISTEN_MS : 0, signal).catch(() => null);
    await this.#contacts.greetJoinListIfAlone();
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

  /** Stops the roles, and records the history meanwhile: a hung disk must not delay their drain. */
  async stop(): Promise<void> {
    const { nodes } = this.#context;
    await Promise.all([nodes.close(), this.#histories.replace(nodes.local.seen.current)]);
  }

  /** Adds the disks that were formatted. One that cannot be read now stays required. */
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
    this.#histories.noticeOldDisks();
  }

  /** Resolves when `stopped` has aborted. Rejects when the roles cannot start again. */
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

  /** Resolves when the server may start again, or when `stopped` has aborted. */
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
      const hint = 'see "An old copy of a server" in docs/operations/server.md';
      if (round === 0 && nodes.waitsFor === quorum)
        logger.error({ reason, hint }, 'cannot rejoin: the others have no quorum');
      await clock.sleep(REJOIN_PAUSE_MS, stopped).catch(() => undefined);
    }
  }

  /** Gives up the replica only when the newer history has a quorum without it. */
  async #rejoin(newer: Greeting, signal: AbortSignal): Promise<boolean> {
    const context = this.#context;
    const { state } = context;
    const strangers = new LocalNodes();
    strangers.seen.advance(newer.history);
    const client = createMetadataClient({
      ...context,
      clusterId: state.cluster.clusterId,
      peers: [...newer.members, newer],
      tls: this.#tls,
      local: strangers.accessFor('admin', identityOf(state, 'admin')),
    });
    try {
      const request = { since: 0, waitMs: 0, withIdentities: false };
      const answer = await client.watch(request, { timeoutMs: REJOIN_TIMEOUT_MS, signal });
      if (answer.kind !== 'full') return false;
      await requireNoMissedRecovery(context, client);
      const metadataPeers = contactsOf(answer.map.metadataNodes);
      state.change({ cluster: { ...state.cluster, metadataPeers } });
    } catch (error) {
      if (error instanceof StoreError) return false;
      throw error;
    } finally {
      await client.close();
    }
    context.nodes.local.seen.advance(strangers.seen.current);
    // First, so that the replica serves nobody if the server crashes before it is set aside.
    await this.#histories.replace(strangers.seen.current);
    giveUpReplica(context, 'none');
    return true;
  }
}
