import { Documents } from '@azimuth/cluster-client';
import { clusterRootPrincipal } from '@azimuth/iam';
import { ACCOUNT_RATE_LIMITS } from '@azimuth/s3-protocol';

import { CLUSTER_ID, ClusterGateway, ROOT } from '../../support/cluster-gateway';

let gateway: ClusterGateway;
afterEach(() => gateway.close());

const policy = '{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}';
const keys = { accessKeyId: ROOT.accessKeyId, secretKey: ROOT.secretAccessKey };

it.each([
  ['POST', 'check-policy', { policy }],
  ['POST', 'download', { bucket: 'b', key: 'k' }],
  ['POST', 'share', { bucket: 'b', key: 'k', seconds: 1 }],
  ['DELETE', 'session', {}],
  ['POST', 'session', keys],
])('L1: %s %s of the console counts for the limit of its account', async (method, route, input) => {
  gateway = await ClusterGateway.start({ consolePort: 0 });
  const call = (how: string, path: string, body: object, cookie = '') =>
    fetch(`http://127.0.0.1:${gateway.service.consolePort}/_console/${path}`, {
      method: how,
      headers: { cookie, 'x-azimuth-browser': 'b'.repeat(32) },
      body: JSON.stringify(body),
    });
  const [cookie] = (await call('POST', 'session', keys)).headers.get('set-cookie')!.split(';');
  const { metadata } = gateway;
  await new Documents({ metadata, view: metadata.view }, ACCOUNT_RATE_LIMITS).update(
    clusterRootPrincipal(CLUSTER_ID).canonicalId,
    () => ({ requestsPerSecond: 0.001 }),
  );
  expect((await call('POST', 'check-policy', { policy }, cookie)).status).toBe(200);
  expect((await call(method, route, input, cookie)).status).toBe(429);
});
