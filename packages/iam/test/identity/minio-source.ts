/** Exports of MinIO, and what an import makes of them. */
import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { seededRandom } from '@azimuth/common';
import { readMinioIdentities } from '@azimuth/iam';
import type { MinioIdentities } from '@azimuth/iam';
import { TEST_ROOT_KEY } from '@azimuth/testkit';
import { zipSync } from 'fflate';

import { planImportedIdentities } from '../../src/identity/minio/plan-imported-identities';
import { translateIdentities } from '../../src/identity/minio/translate-identities';

/** The shortest secret that MinIO takes. */
export const SECRET = '8 chars!';
export const USER = { secretKey: SECRET, status: 'enabled' };

const FILES = [
  'policies',
  'users',
  'groups',
  'svcaccts',
  'user_mappings',
  'group_mappings',
  'stsuser_mappings',
] as const;
/** The entries of each file. */
export type Export = Partial<Record<(typeof FILES)[number], object>>;

export function zipExport(files: Export): Uint8Array {
  const entries = FILES.map(
    (name) => [`iam-assets/${name}.json`, Buffer.from(JSON.stringify(files[name] ?? {}))] as const,
  );
  return zipSync(Object.fromEntries(entries));
}

export function readExport(files: Export): MinioIdentities {
  return readMinioIdentities(zipExport(files));
}

const random = seededRandom(5);

export function planImport(
  files: Export,
  scope: { snapshot: IdentitySnapshot; accountId: string; source?: string; nowMs?: number },
): ReturnType<typeof planImportedIdentities> {
  return planImportedIdentities(translateIdentities(readExport(files), 'minio-root'), {
    source: 'minio',
    rootKey: TEST_ROOT_KEY,
    rootAccessKeyId: 'our-root',
    nowMs: 1_000,
    random,
    ...scope,
  });
}

export function serviceAccount(parent: string, more = {}): object {
  const claims = { 'sa-policy': 'inherited-policy' };
  return { parent, secretKey: SECRET, status: 'on', claims, ...more };
}

/** Takes actions without `s3:` and resources without the prefix of their ARN, between spaces. */
const statement = (Effect: string) => (actions: string, paths: string, more?: object) => ({
  Effect,
  Action: actions.split(' ').map((action) => `s3:${action}`),
  Resource: paths.split(' ').map((path) => `arn:aws:s3:::${path}`),
  ...more,
});
export const [allow, deny] = [statement('Allow'), statement('Deny')];
export const ALL = allow('*', '*');

export function policyOf(...Statement: readonly object[]): object {
  return { Version: '2012-10-17', Statement };
}
