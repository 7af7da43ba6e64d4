import { LocalNodes } from '@azimuth/cluster-client';
import { silentLogger, systemClock } from '@azimuth/common';
import { createAuthority, issueCertificate, startRpcServer, systemRpc } from '@azimuth/rpc';
import type { RpcServer } from '@azimuth/rpc';

import { ServerContacts } from '../src/joining/server-contacts';
import type { ServerContext } from '../src/server-context';

const [clusterId, host] = ['c'.repeat(32), '127.0.0.1'];

it('looks again who responds each time Raft loses a peer, and calls nobody otherwise', async () => {
  const identity = { clusterId, zone: 'a', role: 'metadata', nodeId: 'peer' } as const;
  const newTls = async () => {
    const authority = await createAuthority(clusterId, systemClock);
    return issueCertificate(authority, { identity, addresses: [host] }, systemClock);
  };
  const [ours, theirs] = [await newTls(), await newTls()];
  const listen = (tls: typeof ours, port: number): Promise<RpcServer> =>
    startRpcServer({ rpc: systemRpc, tls, clusterId, host, port, logger: silentLogger }, []);
  let peer = await listen(ours, 0);
  const address = { host, port: peer.port };
  const [local, warn, stop] = [new LocalNodes(), jest.fn(), new AbortController()];
  const warningsByRound: number[] = [];
  const pauses: (() => Promise<void> | void)[] = [
    () => local.onUnreachable(address),
    // The server has just seen the right peer, and a wiped one takes its place.
    async () => {
      await peer.close();
      peer = await listen(theirs, address.port);
    },
    () => local.onUnreachable(address),
    () => stop.abort(),
  ];
  const sleep = async (): Promise<void> => {
    warningsByRound.push(warn.mock.calls.length);
    await pauses.shift()?.();
  };
  const context = {
    rpc: systemRpc,
    config: { join: [] },
    state: { current: {}, cluster: { clusterId, metadataPeers: [{ ...identity, ...address }] } },
    nodes: { local, names: ['metadata'], whyNotReady: () => null },
    keys: { authoritySeeds: [Buffer.alloc(32, 1)] },
    clock: { wallMs: () => systemClock.wallMs(), monotonicMs: () => 0, sleep },
    logger: { warn },
  } as unknown as ServerContext;

  await new ServerContacts(context, ours).watch(stop.signal, () => undefined);
  await peer.close();

  expect(warningsByRound).toEqual([0, 0, 0, 1]);
});

it('a server without roles finds the new metadata node of a restore, once its watch fails', async () => {
  const identity = { clusterId, zone: 'a', role: 'metadata', nodeId: 'restored' } as const;
  const authority = await createAuthority(clusterId, systemClock);
  const tls = await issueCertificate(authority, { identity, addresses: [host] }, systemClock);
  const peer = await startRpcServer(
    { rpc: systemRpc, tls, clusterId, host, port: 0, logger: silentLogger },
    [],
  );
  const known = { ...identity, host, port: peer.port };
  const [join, stop, onMoved] = [[] as object[], new AbortController(), jest.fn()];
  const pauses = [
    () => join.push({ host, port: peer.port - 1 }),
    () => {
      expect(onMoved).not.toHaveBeenCalled();
      contacts.isDisconnected = true;
    },
    () => stop.abort(),
  ];
  const sleep = (): Promise<unknown> => Promise.resolve(pauses.shift()?.());
  const context = {
    rpc: systemRpc,
    config: { join },
    state: { current: {}, cluster: { clusterId, metadataPeers: [{ ...known, nodeId: 'lost' }] } },
    nodes: { local: new LocalNodes(), names: [], whyNotReady: () => null },
    clock: { wallMs: () => systemClock.wallMs(), monotonicMs: () => 0, sleep },
    logger: silentLogger,
  } as unknown as ServerContext;
  const contacts = new ServerContacts(context, tls);

  await contacts.watch(stop.signal, onMoved);
  await peer.close();

  expect([onMoved.mock.calls.length, pauses.length]).toEqual([1, 1]);
});
