/** The identities of a real MinIO may do after the import what they could do before. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { clusterRootPrincipal } from '@azimuth/access';
import { requireRootKey } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { systemClock, systemRandom } from '@azimuth/common';
import {
  importMinioIdentities,
  readIdentities,
  readMinioIdentities,
  translateMinioBucketPolicy,
} from '@azimuth/identity';
import { freePort } from '@azimuth/testkit';

import { openCluster } from '../../packages/cli/src/open-cluster';
import { soon } from '../chaos/eventually';
import { SingleServer } from '../integration/single-server';
import {
  addBuckets,
  clientOf,
  differences,
  KNOWN_LOSSES,
  outcomeOf,
  rightsIn,
} from './minio-rights';
import type { Store } from './minio-rights';
import { addIdentities, BUCKET_POLICY, SHARED } from './minio-users';
import { fromConda, outputOf, Service } from './service';

const ROOT = { accessKeyId: 'minio-root', secretAccessKey: 'minio-root-secret' };
const WAIT_MS = 60_000;

let prefix: string;
let service: Service;
let server: SingleServer;
let cluster: ClusterAccess;
let minio: Store;
let azimuth: Store;

function admin(...args: string[]): Promise<string> {
  const { directory, port } = service;
  const url = `http://${ROOT.accessKeyId}:${ROOT.secretAccessKey}@127.0.0.1:${port}`;
  const env = { HOME: directory, MC_HOST_minio: url };
  return outputOf(join(prefix, 'bin/mc'), ['admin', ...args], { cwd: directory, env });
}

beforeAll(async () => {
  prefix = fromConda('minio-server=2025.01.20.14.49.07', 'minio-client=2025.08.13.08.35.41');
  service = new Service(await freePort(1));
  const address = `127.0.0.1:${service.port}`;
  await service.start(
    process.env['MINIO_BIN'] ?? join(prefix, 'bin/minio'),
    ['server', 'data', '--address', address],
    {
      MINIO_ROOT_USER: ROOT.accessKeyId,
      MINIO_ROOT_PASSWORD: ROOT.secretAccessKey,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    },
  );
  const endpoint = `http://${address}`;
  minio = { endpoint, root: new S3({ endpoint, region: 'us-east-1', credentials: ROOT }) };
  await soon(WAIT_MS, () => minio.root.listBuckets());
  await addIdentities({ admin, directory: service.directory, rootUser: ROOT.accessKeyId });

  server = await SingleServer.start();
  azimuth = { endpoint: `http://${server.process.address}`, root: server.s3 };
  const context = { clock: systemClock, random: systemRandom, env: {} };
  cluster = openCluster(
    { data: server.process.data },
    context as Parameters<typeof openCluster>[1],
  );
  for (const { root } of [minio, azimuth]) await addBuckets(root);
}, 600_000);
afterAll(async () => {
  await cluster.close();
  await service.remove().then(() => server.remove());
});

async function importIdentities() {
  await admin('cluster', 'iam', 'export', 'minio', '--output', 'export.zip');
  const identities = readMinioIdentities(readFileSync(join(service.directory, 'export.zip')));
  const context = { ...cluster, rootKey: await requireRootKey(cluster) };
  const { accountId } = clusterRootPrincipal(cluster.view.map().settings.clusterId);
  const options = { accountId, dryRun: false, sourceAccessKey: ROOT.accessKeyId };
  return importMinioIdentities(context, identities, options);
}

const listing = (caller: string) => outcomeOf(clientOf(azimuth.endpoint, caller).listBuckets());

it('gives nobody a new right, and reports each right that it takes', async () => {
  await minio.root.putBucketPolicy({ Bucket: SHARED, Policy: BUCKET_POLICY });
  const { Policy = '' } = await minio.root.getBucketPolicy({ Bucket: SHARED });
  await server.s3.deletePublicAccessBlock({ Bucket: SHARED });
  const { policy, notes } = translateMinioBucketPolicy(Policy, SHARED);
  await server.s3.putBucketPolicy({ Bucket: SHARED, Policy: policy });
  notes.push(...(await importIdentities()).notes);

  const found = differences(await rightsIn(minio), await rightsIn(azimuth));

  expect(found.filter((each) => !KNOWN_LOSSES.some(({ line }) => line.test(each)))).toEqual([]);
  const reported = notes.map(({ subject, problem }) => `${subject}: ${problem}`);
  for (const { line, note } of KNOWN_LOSSES) {
    expect(found).toContainEqual(expect.stringMatching(line));
    expect(reported).toContainEqual(expect.stringMatching(note));
  }
}, 900_000);

it('changes nothing in a second run', async () => {
  const revision = async () => (await readIdentities(cluster.metadata)).identityRevision;
  const before = await revision();
  await importIdentities();
  expect(await revision()).toBe(before);
});

it('follows what is disabled, removed or enabled at the source', async () => {
  await admin('user', 'disable', 'minio', 'alice');
  await admin('user', 'remove', 'minio', 'usual');
  await admin('user', 'svcacct', 'remove', 'minio', 'svc.root');
  await admin('group', 'remove', 'minio', 'careful', 'member-only');
  await admin('user', 'enable', 'minio', 'disabled');
  await admin('group', 'enable', 'minio', 'former:staff');
  await importIdentities();
  await soon(WAIT_MS, async () => expect(await listing('usual')).toBe('denied'));

  const callers = ['alice', 'svc.backup', 'usual', 'svc.root', 'member-only', 'disabled'];
  callers.push('svc.of-disabled', 'in-disabled-group');
  expect(differences(await rightsIn(minio, callers), await rightsIn(azimuth, callers))).toEqual([]);
});
