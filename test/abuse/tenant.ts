import { createHash } from 'node:crypto';

import type { S3Credentials } from '@azimuth/s3-protocol';
import { Client } from 'minio';

import { BenchClient } from '../bench/s3-client';
import type { S3ClientResponse, S3Call, S3Target } from '../bench/s3-client';

type Keys = Pick<S3Credentials, 'accessKey' | 'secretKey'>;

/** An account, with the keys of its root. Plain data, so that another process can use it. */
export interface Tenant extends S3Target {
  readonly accountId: string;
  /** The name of the tenant, and of its first bucket. */
  readonly name: string;
  /** The keys of the tenant's IAM user with the path `/replication/`. */
  readonly replicator: Keys;
}

export const HOSTILE = account('hostile', '666666666666');
export const REGULAR = account('regular', '111111111111');

function account(name: string, accountId: string): Omit<Tenant, 'region' | 'endpoints'> {
  const keysOf = (user: string): Keys => ({
    accessKey: `${name}${user}`.toUpperCase(),
    secretKey: createHash('sha256').update(`${name}/${user}`).digest('hex').slice(0, 40),
  });
  return { name, accountId, ...keysOf('root0001'), replicator: keysOf('replicator') };
}

/** The file for `--identities`. */
export function identitiesDocument(): string {
  const all = {
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: 's3:*', Resource: '*' }],
  };
  const accounts = [HOSTILE, REGULAR].map(({ name, accountId, replicator, ...keys }) => ({
    id: accountId,
    displayName: name,
    keys: [keys],
    users: [{ name: 'replicator', path: '/replication/', keys: [replicator], policies: { all } }],
  }));
  return JSON.stringify({ accounts });
}

/** Sends the requests in order. @throws Error when one is refused */
export async function sendAll(target: S3Target, calls: readonly S3Call[]): Promise<void> {
  const client = new BenchClient(target, 1);
  try {
    for (const call of calls) await client.succeed(call);
  } finally {
    await client.close();
  }
}

/** A request with a document, for a subresource such as `versioning`. */
export function documentCall(method: string, path: string, resource: string, text: string): S3Call {
  const headers = { 'content-md5': createHash('md5').update(text).digest('base64') };
  return { method, path, query: `${resource}=`, headers, body: Buffer.from(text) };
}

export function versionedBucket(name: string): readonly S3Call[] {
  const enabled = '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';
  return [
    { method: 'PUT', path: `/${name}` },
    documentCall('PUT', `/${name}`, 'versioning', enabled),
  ];
}

/** A request to IAM, STS or KMS. Its client needs the name of that `service`. */
export function serviceCall(text: string, headers: Readonly<Record<string, string>> = {}): S3Call {
  const hash = { 'x-amz-content-sha256': createHash('sha256').update(text).digest('hex') };
  const body = Buffer.from(text);
  return { method: 'POST', path: '/', headers: { ...headers, ...hash }, body, keepText: true };
}

/** Checks a response. @throws Error unless it has one of these statuses */
export function requireStatus(
  what: string,
  response: S3ClientResponse,
  ...statuses: number[]
): void {
  if (statuses.includes(response.status)) return;
  throw new Error(`${what} got ${String(response.status)} ${response.text.slice(0, 200)}`);
}

/** Signs a browser form for the first bucket. Returns its address and its fields. */
export async function signForm(tenant: Tenant): Promise<{ url: string; fields: FormData }> {
  const { accessKey, secretKey, region, endpoints } = tenant;
  const { hostname, port } = new URL(endpoints[0]!);
  const client = new Client({
    endPoint: hostname,
    port: Number(port),
    useSSL: false,
    pathStyle: true,
    accessKey,
    secretKey,
    region,
  });
  const policy = client.newPostPolicy();
  policy.setBucket(tenant.name);
  policy.setKey('from-a-form');
  policy.setExpires(new Date(Date.now() + 3_600_000));
  const { postURL, formData } = await client.presignedPostPolicy(policy);
  const fields = new FormData();
  for (const [name, value] of Object.entries(formData)) fields.append(name, String(value));
  return { url: postURL, fields };
}
