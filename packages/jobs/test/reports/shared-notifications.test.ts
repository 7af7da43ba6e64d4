import { EventConsumer, indexGroupsOf, ObjectKeys } from '@azimuth/cluster-client';
import { encryptText, systemFiles, systemNetwork } from '@azimuth/common';
import { notificationConsumer, targetPurpose, Targets } from '@azimuth/jobs';
import type { TargetRecord } from '@azimuth/jobs';
import { TEST_ROOT_KEY } from '@azimuth/testkit';
import { Registry } from 'prom-client';

import { Reports } from '../../src/reports/reports';
import { openReports } from './report-fixture';

const RULE = { id: '', kind: 'Queue', arn: 'arn:aws:sqs:::queue', events: ['s3:ObjectCreated:*'] };
const TARGET: TargetRecord = {
  sealedUrl: encryptText(TEST_ROOT_KEY, targetPurpose('queue'), 'http://hook'),
  shownUrl: '',
  topic: '',
  format: 's3',
  accounts: ['*'],
};

/** Three gateways, three index groups, and a target that needs 100 ms for a message. */
async function openGateways(withWrongKey = '') {
  const { store, reports, bucket } = await openReports();
  const { metadata, view, clock, targets } = reports.context;
  await targets.records.update('queue', () => TARGET);
  await store.configure('notification', { rules: [RULE], hasEventBridge: false });
  const source = { ...bucket(), name: notificationConsumer('queue') };
  await new EventConsumer(metadata, {
    ...source,
    indexGroups: indexGroupsOf(view.map()),
  }).register();
  const { rootKey: cluster } = store.context.keys.kms.keyring;
  await cluster.change(() => ({ needed: cluster.held }));
  const [senders, keys] = [new Set<string>(), new Set<string>()];
  const gateways = new Map<string, Reports>();
  for (const nodeId of ['a', 'b', 'c']) {
    const publish = async ({ key }: { key: string }): Promise<void> => {
      await clock.sleep(100);
      senders.add(nodeId);
      keys.add(key);
    };
    const connect = () => Promise.resolve({ publish, close: () => Promise.resolve() });
    const rootKey = nodeId === withWrongKey ? Buffer.alloc(32, 77) : TEST_ROOT_KEY;
    const own = {
      targets: new Targets({ network: systemNetwork, ...store.context, rootKey, connect }),
      keys: new ObjectKeys(
        { rootKey },
        { ...store.context, files: systemFiles, network: systemNetwork },
      ),
    };
    const parts = { ...reports, nodeId, context: { ...reports.context, ...own } };
    gateways.set(
      nodeId,
      new Reports(parts, { logIntervalMs: 1_000, mayLead: true }, new Registry()),
    );
  }
  const write = async (prefix: string, count: number): Promise<void> => {
    for (let n = 0; n < count; n += 1) await store.put(`${prefix}/${n}`, '');
  };
  return { store, gateways, senders, keys, write };
}

it('one gateway sends a few events, and the others hold no lease', async () => {
  const { store, senders, keys, write } = await openGateways();
  await write('few', 100);
  await store.advance(10_000);
  expect([senders.size, keys.size]).toEqual([1, 100]);
  expect(await store.metadata.queryRoot('ListLeases', { prefix: 'reports/' })).toEqual([]);
});

it('N-5: gateways share a backlog, lose no event when a helper ends, and then stop helping', async () => {
  const { store, gateways, senders, keys, write } = await openGateways();
  await write('many', 6_300);
  await store.advance(12_000);
  const [leader, helper] = senders;
  expect([helper !== undefined, keys.size < 6_300]).toEqual([true, true]);
  void gateways.get(helper!)!.close();
  await store.advance(30_000);
  expect(keys.size).toBe(6_300);

  await store.advance(300_000);
  senders.clear();
  await write('later', 30);
  await store.advance(5_000);
  expect([[...senders], keys.size]).toEqual([[leader], 6_330]);
});

it.each(['a', 'b', 'c'])('gateway %s with the wrong root key holds up no event', async (nodeId) => {
  const { store, keys, write } = await openGateways(nodeId);
  await write('many', 6_300);
  await store.advance(60_000);
  expect(keys.size).toBe(6_300);
});
