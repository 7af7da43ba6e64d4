import { equal, match } from 'node:assert/strict';

import type { ReplicationReport } from '@azimuth/admin';

import { putSecret } from './fixtures';
import { azimuth, call, kubectl, Release, statusOf, until } from './release';
import type { Keys } from './release';

const RULES =
  '<ReplicationConfiguration><Role/><Rule><Prefix/><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::photos</Bucket></Destination></Rule></ReplicationConfiguration>';

const inWest = (line: string): Promise<string> =>
  kubectl(`exec azimuth-west-zone-a-0 -- azimuth ${line}`);
const put = (region: Release, key: string): Promise<number> =>
  statusOf(region.endpoint, 'PUT', `/photos/${key}`);
const arrival = (region: Release, key: string): Promise<void> =>
  until(key, async () => (await statusOf(region.endpoint, 'GET', `/photos/${key}`)) === 200, 60);

/** Follows docs/operations/kubernetes/lose-a-region.md. */
export async function loseRegion(east: Release): Promise<string> {
  const west = await installWest(east.image);
  for (const { endpoint } of [east, west])
    await until(
      'a bucket',
      () => call(endpoint, 'createBucket', 'photos', { isVersioned: true }),
      120,
    );
  await replicate('deploy/azimuth-controller', east, west);
  await replicate('azimuth-west-zone-a-0', west, east);
  await inWest('region set passive');
  equal(await put(east, 'before'), 200);
  await arrival(west, 'before');
  equal((await put(west, 'too-early')) >= 400, true);

  await east.uninstall();
  match(await inWest(`region set active --from ${east.endpoint.region}`), /is active/);
  equal(await put(west, 'meanwhile'), 200);

  await east.change({});
  await until('the first region', () => azimuth('region set passive'));
  await inWest('region set passive');
  await until('nothing pending', isNothingPendingInWest, 120);
  equal(await statusOf(east.endpoint, 'GET', '/photos/meanwhile'), 200);
  match(await azimuth('region set active'), /is active/);
  equal(await put(east, 'after'), 200);
  await arrival(west, 'after');
  return 'a second release had the replica, and took writes only while it was active; the first one got them when it returned';
}

async function isNothingPendingInWest(): Promise<boolean> {
  const reports = JSON.parse(await inWest('replication status --json')) as ReplicationReport[];
  return reports.flatMap(({ rules }) => rules).every((rule) => rule.pendingVersions === 0);
}

async function installWest(image: string): Promise<Release> {
  const values = {
    region: 'eu-west-1',
    zones: [{ name: 'zone-a', replicas: 1 }],
    resources: { requests: { cpu: '10m', memory: '128Mi' } },
  };
  const west = new Release(image, values, 'azimuth-west');
  await putSecret('west-root', west.root);
  await west.change({ rootCredentialsSecret: 'west-root' });
  return west;
}

/** Sets up replication from `source` to another release. `pod` runs the commands of `source`. */
async function replicate(pod: string, source: Release, { endpoint }: Release): Promise<void> {
  const user = { name: 'copier', path: '/replication/', bucket: 'photos', actions: ['s3:*'] };
  const { accessKey, secretKey } = await call<Keys>(endpoint, 'createUser', user);
  await kubectl(
    `exec ${pod} -- env AZIMUTH_TARGET_SECRET_KEY=${secretKey} azimuth replication target set photos photos --endpoint ${endpoint.url} --target-region ${endpoint.region} --access-key ${accessKey}`,
  );
  await call(source.endpoint, 'configure', 'photos', 'replication', RULES);
}
