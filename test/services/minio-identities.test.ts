/** Identities imported from a real MinIO must keep their permissions. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { requireRootKey } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import {
  clusterRootPrincipal,
  importMinioIdentities,
  readIdentities,
  readMinioIdentities,
  translateMinioBucketPolicy,
} from '@azimuth/iam';
import { systemHost } from '@azimuth/runtime';
import { openCluster, readAdminSettings } from '@azimuth/server';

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
import { MINIO_ROOT, MinioServer } from './minio-server';
import { addIdentities, BUCKET_POLICY, SHARED } from './minio-users';

const WAIT_MS = 60_000;

let server: SingleServer;
let cluster: ClusterAccess;
let minio: MinioServer;
let azimuth: Store;

const admin = (...args: string[]): Promise<string> => minio.mc(['admin', ...args]);

beforeAll(async () => {
  minio = await MinioServer.start();
  await addIdentities({
    admin,
    directory: minio.service.directory,
    rootUser: MINIO_ROOT.accessKeyId,
  });

  server = await SingleServer.start();
  azimuth = { endpoint: `http://${server.process.address}`, root: server.s3 };
  const settings = readAdminSettings({ flags: { data: server.process.data } }, systemHost);
  cluster = await openCluster(settings, systemHost);
  for (const { root } of [minio, azimuth]) await addBuckets(root);
}, 600_000);
afterAll(async () => {
  await cluster.close();
  await minio.remove().then(() => server.remove());
});

async function importIdentities() {
  await admin('cluster', 'iam', 'export', 'minio', '--output', 'export.zip');
  const identities = readMinioIdentities(readFileSync(join(minio.service.directory, 'export.zip')));
  const context = { ...cluster, rootKey: await requireRootKey(cluster) };
  const { accountId } = clusterRootPrincipal(cluster.view.map().settings.clusterId);
  const options = {
    accountId,
    source: 'minio',
    dryRun: false,
    sourceAccessKey: MINIO_ROOT.accessKeyId,
  };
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
