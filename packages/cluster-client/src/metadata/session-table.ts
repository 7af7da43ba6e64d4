import type { Clock } from '@azimuth/common';
import { holdsGroup } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

import { SettingsPrecedence } from '../view/settings-precedence';
import { LeaderTable } from './leader-table';
import type { NodeAddress } from './node-address';

/** How long the session to a removed node stays open for responses to requests in flight. */
const RETIRED_MS = 30_000;

/** Sends one request body to one node. It is a `SessionClient`, except in tests. */
export interface MetadataSession {
  call(body: Buffer, timeoutMs: number, waitMs?: number): Promise<Buffer>;
  close(): void;
}

interface Entry {
  readonly session: MetadataSession;
  /** The address that the cluster has reported; null while we know only the configured one. */
  readonly address: NodeAddress | null;
}

/** Sessions to the metadata nodes: first the configured ones, then those the cluster reports. */
export class SessionTable {
  readonly leaders: LeaderTable;
  readonly #entries: Map<string, Entry>;
  readonly #open: ((address: NodeAddress) => MetadataSession) | null;
  readonly #clock: Clock;
  readonly #retired = new Map<MetadataSession, () => void>();
  readonly #precedence = new SettingsPrecedence();
  #recorded: readonly MetadataNodeEntry[] = [];
  #isClosed = false;

  /** @param open connects to a newly discovered node; null to use only the given `sessions` */
  constructor(
    sessions: ReadonlyMap<string, MetadataSession>,
    open: ((address: NodeAddress) => MetadataSession) | null,
    clock: Clock,
  ) {
    this.#entries = new Map(
      [...sessions].map(([nodeId, session]) => [nodeId, { session, address: null }]),
    );
    this.#open = open;
    this.#clock = clock;
    this.leaders = new LeaderTable(this.#entries);
  }

  /** The nodes that may host a Raft group; all nodes when its hosts are not recorded. */
  hostsOf(group: string): string[] {
    const all = [...this.#entries.keys()];
    const others = this.#recorded.filter((node) => !holdsGroup(node, group));
    const hosts = all.filter((id) => !others.some(({ nodeId }) => nodeId === id));
    return hosts.length > 0 ? hosts : all;
  }

  /** The index groups assigned to specific nodes. Empty while every node hosts every group. */
  get spreadGroups(): string[] {
    return [...new Set(this.#recorded.flatMap(({ groups = [] }) => groups))];
  }

  get(nodeId: string): MetadataSession | undefined {
    return this.#entries.get(nodeId)?.session;
  }

  /** Each session with the id of its node. @param only default: all nodes */
  byNode(only?: readonly string[]): (readonly [nodeId: string, session: MetadataSession])[] {
    return Array.from(this.#entries, ([nodeId, { session }]) => [nodeId, session] as const).filter(
      ([nodeId]) => only?.includes(nodeId) ?? true,
    );
  }

  /**
   * Opens and closes sessions to match `nodes`. A joining node may not respond yet, so it gets a
   * session only once its entry lists the index groups that it hosts.
   */
  follow(nodes: readonly MetadataNodeEntry[] | undefined): void {
    const present = (nodes ?? []).filter(
      ({ state, groups }) => state !== 'joining' || groups !== undefined,
    );
    if (present.length === 0) return;
    this.#recorded = present;
    for (const node of present) {
      const isOfSettings = this.#entries.get(node.nodeId)?.address === null;
      if (!isOfSettings || !this.#precedence.isOlderThanSettings(node)) this.learn(node);
    }
    const names = new Set(present.map(({ nodeId }) => nodeId));
    for (const [nodeId, { session }] of this.#entries) {
      if (names.has(nodeId) || this.#open === null) continue;
      this.#entries.delete(nodeId);
      this.#retire(session);
    }
  }

  /** Opens a session to a node if its address is new. Returns whether the node has a session. */
  learn({ nodeId, host, port }: NodeAddress): boolean {
    const known = this.#entries.get(nodeId);
    const isSame = known?.address?.host === host && known.address.port === port;
    if (isSame || this.#isClosed || this.#open === null) return known !== undefined;
    if (known !== undefined) this.#retire(known.session);
    const address = { nodeId, host, port };
    this.#entries.set(nodeId, { session: this.#open(address), address });
    return true;
  }

  close(): void {
    this.#isClosed = true;
    for (const { session } of this.#entries.values()) session.close();
    for (const [session, cancel] of this.#retired) {
      cancel();
      session.close();
    }
    this.#retired.clear();
  }

  #retire(session: MetadataSession): void {
    const cancel = this.#clock.schedule(RETIRED_MS, () => {
      this.#retired.delete(session);
      session.close();
    });
    this.#retired.set(session, cancel);
  }
}
