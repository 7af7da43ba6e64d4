/** Metadata nodes over real sockets, some of which are rolled back to an earlier state. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { MetadataAdministration } from '@azimuth/cluster-client';

import { MetadataCluster } from '../../integration/metadata-nodes';
import { soon } from '../eventually';

const [A, B, C] = ['a-metadata-1', 'b-metadata-1', 'c-metadata-1'];
const SETTINGS = { reserveBytes: 0 };
const PATIENT = { timeoutMs: 30_000 };

let cluster: MetadataCluster;
let clients: MetadataAdministration[];

beforeEach(async () => {
  [cluster, clients] = [new MetadataCluster(), []];
  await cluster.start();
}, 30_000);
afterEach(async () => {
  for (const client of clients) await client.close();
  await cluster.stop();
}, 30_000);

async function connect(): Promise<MetadataAdministration> {
  clients.push(await cluster.client('admin', 'operator'));
  return clients.at(-1)!;
}

async function zonesOf(client: MetadataAdministration, options = PATIENT): Promise<unknown> {
  const response = await client.watch({ since: 0, waitMs: 0, withIdentities: false }, options);
  return response.kind === 'full' && response.map.settings.zones;
}

async function start(...ids: string[]): Promise<void> {
  const peers = cluster.peers.filter(({ nodeId }) => ids.includes(nodeId));
  await Promise.all(peers.map((peer) => cluster.startPeer(peer, SETTINGS)));
}

/** Rolls A back, lets B lag, and leaves C as the only node with the zone `new`. Stops all. */
async function restoreBesideLaggingNode(): Promise<MetadataAdministration> {
  const [data, copy] = [join(cluster.directory, A, 'data'), join(cluster.directory, 'copy')];
  const client = await connect();
  await zonesOf(client);
  for (const id of [B, A]) await cluster.stopNode(id);
  cpSync(data, copy, { recursive: true, filter: (path) => !path.endsWith('reserve') });
  await start(A);
  await client.root('AddZone', { zone: 'new' }, PATIENT);
  await zonesOf(client);
  for (const id of [A, C]) await cluster.stopNode(id);
  rmSync(data, { recursive: true });
  cpSync(copy, data, { recursive: true });
  return client;
}

it('a rolled-back and a lagging node elect no leader without the last writes', async () => {
  await restoreBesideLaggingNode();
  await start(A, B);
  await start(C);
  expect(await zonesOf(await connect())).toContain('new');
}, 60_000);

it('neither a client nor a node follows a fork, and the fork stops at the first contact', async () => {
  const witness = await restoreBesideLaggingNode();
  await start(A, B);
  const newcomer = await connect();
  await newcomer.root('AddZone', { zone: 'fork' }, PATIENT);
  await expect(zonesOf(witness, { timeoutMs: 500 })).rejects.toThrow();

  await start(C);
  await soon(20_000, () => expect(zonesOf(newcomer, { timeoutMs: 500 })).rejects.toThrow('older'));
  // The client may still be reconnecting to C, and then has no status of it.
  await soon(20_000, async () => {
    const statuses = await newcomer.status();
    expect(statuses.find(({ nodeId }) => nodeId === C)?.groups[0]?.leader).toBeNull();
  });
}, 90_000);
