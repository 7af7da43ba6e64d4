import { VirtualClock } from '@azimuth/testkit';

import { localFirstSession, LocalNodes } from '../src/metadata/local-nodes';

test('no role waits for a metadata node that this process has found unresponsive', async () => {
  const nodes = new LocalNodes();
  const access = nodes.accessFor('gateway', { clusterId: 'c', zone: 'a', nodeId: 'g' });
  const body = Buffer.from('echo');
  const remote = { call: () => Promise.resolve(body), abandonCalls: jest.fn(), close: jest.fn() };
  const session = localFirstSession('m2', remote, access, new VirtualClock());

  nodes.unresponsivePeers.set('m3', true);
  expect(remote.abandonCalls).not.toHaveBeenCalled();
  nodes.unresponsivePeers.set('m2', true);
  expect(remote.abandonCalls).toHaveBeenCalledTimes(1);
  await expect(session.call(body, 1_000)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    detail: { sent: false },
  });

  nodes.unresponsivePeers.set('m2', false);
  expect(await session.call(body, 1_000)).toBe(body);
});
