/** The few requests with which Azimuth's own tools create buckets and users. */
import { createHash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';

import { textOf } from './element-text';
import { S3Session } from './s3-session';
import { encodeValue } from './url-encoding';
import type { S3ClientResponse, S3Call, S3Endpoint } from './s3-session';

const POLICY_NAME = 'bucket-access';
const IAM_REGION = 'us-east-1';
const IDLE_TIMEOUT_MS = 30_000;
const VERSIONING_ENABLED =
  '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';

/** An IAM user that is allowed the given actions in one bucket. */
export interface BucketUser {
  readonly name: string;
  readonly path: string;
  readonly bucket: string;
  readonly actions: readonly string[];
}

/**
 * Creates and deletes buckets and IAM users. Methods are safe to retry. They throw StoreError
 * INVALID_ARGUMENT with the server's error message, UNAVAILABLE or TIMEOUT.
 */
export class Provisioner {
  readonly #s3: S3Session;
  readonly #iam: S3Session;

  constructor(endpoint: S3Endpoint, context: NetworkContext) {
    const limits = { idleTimeoutMs: IDLE_TIMEOUT_MS };
    this.#s3 = new S3Session(endpoint, context, limits);
    this.#iam = new S3Session({ ...endpoint, region: IAM_REGION, service: 'iam' }, context, limits);
  }

  async createBucket(
    name: string,
    { isVersioned = false, hasObjectLock = false } = {},
  ): Promise<void> {
    const headers = hasObjectLock ? { 'x-amz-bucket-object-lock-enabled': 'true' } : {};
    const response = await this.#s3.send({ method: 'PUT', path: pathOf(name), headers });
    requireSuccess(response, 'BucketAlreadyOwnedByYou');
    if (isVersioned) await this.configure(name, 'versioning', VERSIONING_ENABLED);
  }

  async configure(bucket: string, subresource: string, document: string): Promise<void> {
    const body = Buffer.from(document);
    const headers = { 'content-md5': createHash('md5').update(body).digest('base64') };
    const [path, query] = [pathOf(bucket), `${subresource}=`];
    requireSuccess(await this.#s3.send({ method: 'PUT', path, query, headers, body }));
  }

  async isConfigured(bucket: string, subresource: string): Promise<boolean> {
    const call: S3Call = { method: 'GET', path: pathOf(bucket), query: `${subresource}=` };
    return (await this.#s3.send(call)).status === 200;
  }

  /** Deletes the bucket if it exists. Fails if it is not empty. */
  async deleteBucket(name: string): Promise<void> {
    requireSuccess(await this.#s3.send({ method: 'DELETE', path: pathOf(name) }), 'NoSuchBucket');
  }

  /**
   * Ensures the user exists and returns a new key. Deletes its other keys, except the oldest, which
   * a client may still be using.
   */
  async createUser(user: BucketUser): Promise<Pick<S3Endpoint, 'accessKey' | 'secretKey'>> {
    const { name: UserName, path: Path, bucket, actions } = user;
    const Resource = [
      `arn:aws:s3:::${bucket}`,
      `arn:aws:s3:::${bucket}/*`,
      'arn:aws:kms:*:*:key/*',
    ];
    const policy = {
      Version: '2012-10-17',
      Statement: { Effect: 'Allow', Action: actions, Resource },
    };
    await this.#call('CreateUser', { UserName, Path }, 'EntityAlreadyExists');
    const PolicyDocument = JSON.stringify(policy);
    await this.#call('PutUserPolicy', { UserName, PolicyName: POLICY_NAME, PolicyDocument });
    await this.#deleteKeys(UserName, 1);
    const made = await this.#call('CreateAccessKey', { UserName });
    return { accessKey: textOf(made, 'AccessKeyId'), secretKey: textOf(made, 'SecretAccessKey') };
  }

  async deleteUser(UserName: string): Promise<void> {
    await this.#deleteKeys(UserName, 0);
    await this.#call('DeleteUserPolicy', { UserName, PolicyName: POLICY_NAME }, 'NoSuchEntity');
    await this.#call('DeleteUser', { UserName }, 'NoSuchEntity');
  }

  close(): void {
    this.#s3.close();
    this.#iam.close();
  }

  async #deleteKeys(UserName: string, keptCount: number): Promise<void> {
    const list = await this.#call('ListAccessKeys', { UserName }, 'NoSuchEntity');
    const keys = list.split('<member>').slice(1);
    keys.sort((a, b) => textOf(a, 'CreateDate').localeCompare(textOf(b, 'CreateDate')));
    for (const key of keys.slice(keptCount)) {
      await this.#call('DeleteAccessKey', { UserName, AccessKeyId: textOf(key, 'AccessKeyId') });
    }
  }

  async #call(
    action: string,
    fields: Readonly<Record<string, string>>,
    harmlessCode?: string,
  ): Promise<string> {
    const form = new URLSearchParams({ Action: action, Version: '2010-05-08', ...fields });
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    return requireSuccess(await this.#iam.post(headers, form.toString()), harmlessCode);
  }
}

function pathOf(bucket: string): string {
  return `/${encodeValue(bucket)}`;
}

/** Returns the response body, and throws for any error other than `harmlessCode`. */
function requireSuccess({ status, body }: S3ClientResponse, harmlessCode?: string): string {
  const text = body.toString();
  if (status < 300 || textOf(text, 'Code') === harmlessCode) return text;
  const reason = textOf(text, 'Message') || `status ${status}`;
  throw new StoreError(status < 500 ? 'INVALID_ARGUMENT' : 'UNAVAILABLE', { reason });
}
