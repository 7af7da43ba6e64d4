import { isDeepStrictEqual } from 'node:util';

import { StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';
import type { SimNetwork, VirtualClock } from '@azimuth/testkit';

import { checkLinearizable } from './history';
import type { Operation } from './history';
import { checkResponse } from './safety-checker';
import type { SafetyChecker } from './safety-checker';
import type { SimNode, SimRead } from './sim-node';
import type { SimQuery } from './sim-query';
import type { Swarm } from './swarm';
import { Workload } from './workload';

export interface ClientsOptions {
  readonly swarm: Swarm;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly nodes: ReadonlyMap<string, SimNode>;
  readonly checker: SafetyChecker;
  readonly onFailure: (error: unknown) => void;
}

interface UnknownWrite {
  readonly commandId: string;
  readonly group: string;
  readonly startMs: number;
}

const THINK_MS_MAX = 250;
const RESPONSE_TIMEOUT_MS = 900;
const ATTEMPTS_MAX = 4;
/** A client on the same machine as the node. Its messages do not use the network. */
const LOCAL = 'local';
const RIVALS_MS = 40;
const PROBE_MS = 100;

/**
 * Clients that change and read versions, uploads, buckets and identities through the entry points
 * of the service. They send the same command again when they do not know its outcome. Requests and
 * responses use the faulty network, but partitions do not affect them. So clients still reach a
 * leader that has lost contact with its peers.
 */
export class Clients {
  readonly #options: ClientsOptions;
  readonly #operations: Operation[] = [];
  readonly #unknown: UnknownWrite[] = [];
  readonly #workload: Workload;
  #isActive = true;
  retries = 0;

  constructor(options: ClientsOptions) {
    this.#options = options;
    this.#workload = new Workload({ ...options, keys: options.swarm.keys });
    for (let client = 1; client <= options.swarm.clients; client += 1) this.#think(`c${client}`);
    this.#useRivals();
  }

  get unknownCount(): number {
    return this.#unknown.length;
  }

  count(kind: Operation['kind']): number {
    return this.#operations.filter((operation) => operation.kind === kind).length;
  }

  stop(): void {
    this.#isActive = false;
  }

  /** From now on, also sends writes to the leader among `nodes`, whenever there is one. */
  probe(nodes: readonly SimNode[]): void {
    const { clock, swarm } = this.#options;
    clock.schedule(PROBE_MS, () => {
      if (!this.#isActive) return;
      for (const group of swarm.groups) {
        const leader = nodes.find((node) => node.isLeaderOf(group));
        if (leader !== undefined) this.#watch(this.#write(LOCAL, group, leader));
      }
      this.probe(nodes);
    });
  }

  /**
   * The end of the first successful write that began after `fromMs`. Infinity when there was none.
   */
  firstWriteMs(group: string, fromMs: number): number {
    const isLater = (operation: Operation): boolean =>
      operation.kind === 'write' && operation.group === group && operation.startMs >= fromMs;
    return Math.min(...this.#operations.filter(isLater).map(({ endMs }) => endMs));
  }

  /** Reads from a new leader before it can have committed anything (pitfall 2). */
  onLeader(node: SimNode, group: string): void {
    if (this.#isActive) this.#watch(this.#readAt(LOCAL, node, group));
  }

  /**
   * Throws when the clients' results are not linearizable. Returns the start time of the last
   * operation.
   */
  check(): number {
    const operations = [...this.#operations];
    for (const { commandId, group, startMs } of this.#unknown) {
      const index = this.#options.checker.history(group).indexOf(commandId);
      if (index === null) continue;
      operations.push({ kind: 'write', group, startMs, endMs: Infinity, index });
    }
    checkLinearizable(operations);
    return Math.max(0, ...this.#operations.map(({ startMs }) => startMs));
  }

  #think(client: string): void {
    const { clock, random } = this.#options;
    clock.schedule(random.next() * THINK_MS_MAX, () => {
      if (!this.#isActive) return;
      this.#watch(this.#operate(client).then(() => this.#think(client)));
    });
  }

  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => this.#options.onFailure(error));
  }

  async #operate(client: string): Promise<void> {
    const { random, swarm } = this.#options;
    const group = swarm.groups[random.below(swarm.groups.length)] as string;
    if (random.below(2) === 0) await this.#write(client, group);
    else await this.#readAt(client, this.#choose(group), group);
  }

  /**
   * When two nodes believe that they lead, this writes to the new leader and reads from the old
   * one. Only operations in this short time can reveal a read that is not linearizable.
   */
  #useRivals(): void {
    const { clock, swarm, nodes } = this.#options;
    clock.schedule(RIVALS_MS, () => {
      if (!this.#isActive) return;
      for (const group of swarm.groups) {
        const termOf = (node: SimNode): number => node.group(group)?.status().term ?? 0;
        const leaders = [...nodes.values()].filter((node) => node.isLeaderOf(group));
        const [newest, ...stale] = leaders.sort((a, b) => termOf(b) - termOf(a));
        if (newest === undefined || stale.length === 0) continue;
        this.#watch(this.#write(LOCAL, group, newest));
        for (const node of stale) this.#watch(this.#readAt(LOCAL, node, group));
      }
      this.#useRivals();
    });
  }

  /** Usually a node that believes it is the leader, sometimes any node. */
  #choose(group: string): SimNode {
    const { nodes, random } = this.#options;
    const all = [...nodes.values()];
    const leaders = all.filter((node) => node.isLeaderOf(group));
    const from = leaders.length > 0 && random.below(10) > 0 ? leaders : all;
    return from[random.below(from.length)] as SimNode;
  }

  /**
   * With `only`, writes once to that node. Otherwise tries the apparent leader until there is a
   * response, up to ATTEMPTS_MAX times.
   */
  async #write(client: string, group: string, only?: SimNode): Promise<void> {
    const { clock, checker } = this.#options;
    const command = this.#workload.command(client, group);
    const { commandId } = command;
    const startMs = clock.monotonicMs();
    const attemptsMax = only === undefined ? ATTEMPTS_MAX : 1;
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      if (attempt > 0) this.retries += 1;
      const response = await this.#call(client, only ?? this.#choose(group), (node) =>
        node.submit(group, command),
      );
      if (response === null) continue;
      const endMs = clock.monotonicMs();
      const history = checker.history(group);
      checkResponse(`command ${commandId}`, history.responseTo(commandId), decodeRecord(response));
      const index = history.indexOf(commandId);
      if (index === null) throw new Error(`${commandId} was acknowledged and never committed`);
      this.#operations.push({ kind: 'write', group, startMs, endMs, index });
      return;
    }
    this.#unknown.push({ commandId, group, startMs });
  }

  async #readAt(
    client: string,
    node: SimNode,
    group: string,
    query: SimQuery = this.#workload.query(group),
  ): Promise<void> {
    const { clock, checker } = this.#options;
    const startMs = clock.monotonicMs();
    const read = await this.#call(client, node, (asked) => asked.read(group, query));
    if (read === null) return;
    const endMs = clock.monotonicMs();
    const history = checker.history(group);
    const index = placeOf(read, (at) => history.expect(query, at));
    if (index === null) {
      const expected = history.expect(query, read.toIndex);
      const what = `${node.id} served ${JSON.stringify(query)} with ${JSON.stringify(read)}`;
      throw new Error(`${what}, not ${JSON.stringify(expected)}`);
    }
    this.#operations.push({ kind: 'read', group, startMs, endMs, index });
  }

  /**
   * Sends one request and waits for the response. Each message may be lost, duplicated or delayed,
   * except for {@link LOCAL}. Returns null when the request was refused or failed, or when no
   * response came in time.
   */
  #call<T>(
    client: string,
    node: SimNode,
    request: (node: SimNode) => Promise<T>,
  ): Promise<T | null> {
    const { clock, network, onFailure } = this.#options;
    const send = (from: string, to: string, deliver: () => void): void => {
      if (client === LOCAL) clock.schedule(0, deliver);
      else network.send(from, to, deliver);
    };
    return new Promise((resolve) => {
      const cancel = clock.schedule(RESPONSE_TIMEOUT_MS, () => resolve(null));
      const settle = (value: T | null): void => {
        cancel();
        resolve(value);
      };
      send(client, node.id, () => {
        node.run(() => {
          request(node).then(
            (value) => send(node.id, client, () => settle(value)),
            (error: unknown) => {
              if (error instanceof StoreError) send(node.id, client, () => settle(null));
              else onFailure(error);
            },
          );
        });
      });
    });
  }
}

/** The first index at which the model gives the same response. Null when there is none. */
function placeOf(
  { fromIndex, toIndex, content }: SimRead,
  expectedAt: (index: number) => unknown,
): number | null {
  for (let index = fromIndex; index <= toIndex; index += 1) {
    if (isDeepStrictEqual(content, expectedAt(index))) return index;
  }
  return null;
}
