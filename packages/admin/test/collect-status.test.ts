import { collectStatus } from '../src/status/collect-status';
import { makeCluster } from './memory-cluster';

it('does not wait for a response from root when root gives no map', async () => {
  const { cluster } = await makeCluster();
  const queryRoot = jest.spyOn(cluster.metadata, 'queryRoot');
  const status = await collectStatus({ ...cluster, map: () => Promise.resolve(null) });
  expect(status.repair).toBeNull();
  expect(queryRoot).not.toHaveBeenCalled();
});
