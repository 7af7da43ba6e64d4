import { equal, match } from 'node:assert/strict';

import type { S3Endpoint } from '@azimuth/s3-client';

import { CREDENTIALS, helm, kubectl, Release, until } from './release';

const EAST = { ...CREDENTIALS, region: 'us-east-1', url: 'http://azimuth:9000' };
const WEST = { ...CREDENTIALS, region: 'eu-west-1', url: 'http://azimuth-west:9000' };
const RULES =
  '<ReplicationConfiguration><Role/><Rule><Prefix/><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::photos</Bucket></Destination></Rule></ReplicationConfiguration>';

/** Calls a method of our S3 client in the client's pod. */
async function call<Result>(
  endpoint: S3Endpoint,
  method: string,
  ...args: unknown[]
): Promise<Result> {
  const kind = method === 'send' ? 'S3Session' : 'Provisioner';
  const code = `[at,args]=JSON.parse(fs.readFileSync(0));new(require('@azimuth/s3-client').${kind})(at,require('@azimuth/common').systemClock,{silentMsMax:10000}).${method}(...args).then((result)=>{console.log(JSON.stringify(result??null));process.exit()})`;
  return JSON.parse(await kubectl(`exec -i client -- node -e ${code}`, [endpoint, args])) as Result;
}

const statusOf = async (endpoint: S3Endpoint, method: string): Promise<number> =>
  (await call<{ status: number }>(endpoint, 'send', { method, path: '/photos/cat' })).status;

/** Follows docs/operations/kubernetes/lose-a-region.md. It removes the release under test. */
export async function loseRegion({ image }: Release): Promise<string> {
  const west = (line: string): Promise<string> =>
    kubectl(`exec azimuth-west-zone-a-0 -- azimuth ${line}`);
  await new Release(image, 'azimuth-west').change({
    region: WEST.region,
    zones: [{ name: 'zone-a', replicas: 1 }],
    rootCredentialsSecret: 'root',
    resources: { requests: { cpu: '10m', memory: '128Mi' } },
  });
  for (const region of [EAST, WEST])
    await until(
      'a bucket',
      () => call(region, 'createBucket', 'photos', { isVersioned: true }),
      120,
    );
  const { accessKey, secretKey } = await call<S3Endpoint>(WEST, 'createUser', {
    name: 'east',
    path: '/replication/',
    bucket: 'photos',
    actions: ['s3:*'],
  });
  await kubectl(
    `exec deploy/azimuth-controller -- env AZIMUTH_TARGET_SECRET_KEY=${secretKey} azimuth replication target set photos photos --endpoint ${WEST.url} --target-region ${WEST.region} --access-key ${accessKey}`,
  );
  await call(EAST, 'configure', 'photos', 'replication', RULES);
  await west('region set passive');
  equal(await statusOf(EAST, 'PUT'), 200);
  await until('the replica', async () => (await statusOf(WEST, 'GET')) === 200, 60);
  equal((await statusOf(WEST, 'PUT')) >= 400, true);

  await helm('uninstall azimuth');
  match(await west(`region set active --from ${EAST.region}`), /is active/);
  equal(await statusOf(WEST, 'PUT'), 200);
  return 'a second release had the replica, and took writes only after it became active';
}
