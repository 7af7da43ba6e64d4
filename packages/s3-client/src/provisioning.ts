/** The few requests with which Azimuth's own tools create buckets and users. */
import { createHash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { S3Answer } from './exchange';
import { encodeValue, S3Session } from './s3-session';
import type { S3Endpoint } from './s3-session';

const POLICY_NAME = 'bucket-access';
const IAM_REGION = 'us-east-1';
const SILENT_MS_MAX = 30_000;

/** A user who may do some actions in one bucket. */
export interface BucketUser {
  readonly name: string;
  readonly path: string;
  readonly bucket: string;
  readonly actions: readonly string[];
}

/**
 * Creates and deletes buckets and users. Each method can be repeated. It throws StoreError
 * INVALID_ARGUMENT with the message of a refusal, UNAVAILABLE or TIMEOUT.
 */
export class Provisioner {
  readonly #s3: S3Session;
  readonly #iam: S3Session;

  constructor(endpoint: S3Endpoint, clock: Clock) {
    const limits = { silentMsMax: SILENT_MS_MAX };
    this.#s3 = new S3Session(endpoint, clock, limits);
    this.#iam = new S3Session({ ...endpoint, region: IAM_REGION, service: 'iam' }, clock, limits);
  }

  async createBucket(
    name: string,
    { isVersioned = false, hasObjectLock = false } = {},
  ): Promise<void> {
    const headers = hasObjectLock ? { 'x-amz-bucket-object-lock-enabled': 'true' } : {};
    textOf(
      await this.#s3.send({ method: 'PUT', path: pathOf(name), headers }),
      'BucketAlreadyOwnedByYou',
    );
    if (!isVersioned) return;
    await this.configure(
      name,
      'versioning',
      '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
    );
  }

  async configure(bucket: string, subresource: string, document: string): Promise<void> {
    const body = Buffer.from(document);
    const headers = { 'content-md5': createHash('md5').update(body).digest('base64') };
    textOf(
      await this.#s3.send({
        method: 'PUT',
        path: pathOf(bucket),
        query: `${subresource}=`,
        headers,
        body,
      }),
    );
  }

  async isConfigured(bucket: string, subresource: string): Promise<boolean> {
    const { status } = await this.#s3.send({
      method: 'GET',
      path: pathOf(bucket),
      query: `${subresource}=`,
    });
    return status === 200;
  }

  /** Refuses a bucket that has objects. */
  async deleteBucket(name: string): Promise<void> {
    textOf(await this.#s3.send({ method: 'DELETE', path: pathOf(name) }), 'NoSuchBucket');
  }

  /** Returns a new key. The oldest key stays valid, because an earlier caller may use it. */
  async createUser({
    name,
    path,
    bucket,
    actions,
  }: BucketUser): Promise<Pick<S3Endpoint, 'accessKey' | 'secretKey'>> {
    const Resource = [
      `arn:aws:s3:::${bucket}`,
      `arn:aws:s3:::${bucket}/*`,
      'arn:aws:kms:*:*:key/*',
    ];
    const policy = {
      Version: '2012-10-17',
      Statement: { Effect: 'Allow', Action: actions, Resource },
    };
    textOf(await this.#ask('CreateUser', name, { Path: path }), 'EntityAlreadyExists');
    textOf(
      await this.#ask('PutUserPolicy', name, {
        PolicyName: POLICY_NAME,
        PolicyDocument: JSON.stringify(policy),
      }),
    );
    await this.#deleteKeys(name, 1);
    const made = textOf(await this.#ask('CreateAccessKey', name));
    return { accessKey: fieldOf(made, 'AccessKeyId'), secretKey: fieldOf(made, 'SecretAccessKey') };
  }

  async deleteUser(name: string): Promise<void> {
    await this.#deleteKeys(name, 0);
    textOf(await this.#ask('DeleteUserPolicy', name, { PolicyName: POLICY_NAME }), 'NoSuchEntity');
    textOf(await this.#ask('DeleteUser', name), 'NoSuchEntity');
  }

  close(): void {
    this.#s3.close();
    this.#iam.close();
  }

  async #deleteKeys(user: string, keptCount: number): Promise<void> {
    const keys = textOf(await this.#ask('ListAccessKeys', user), 'NoSuchEntity')
      .split('<member>')
      .slice(1);
    keys.sort((a, b) => fieldOf(a, 'CreateDate').localeCompare(fieldOf(b, 'CreateDate')));
    for (const key of keys.slice(keptCount)) {
      textOf(
        await this.#ask('DeleteAccessKey', user, { AccessKeyId: fieldOf(key, 'AccessKeyId') }),
      );
    }
  }

  #ask(
    action: string,
    user: string,
    fields: Readonly<Record<string, string>> = {},
  ): Promise<S3Answer> {
    const form = new URLSearchParams({
      Action: action,
      Version: '2010-05-08',
      UserName: user,
      ...fields,
    });
    const body = Buffer.from(form.toString());
    const headers = {
      'content-type': 'application/x-www-form-urlencoded',
      'x-amz-content-sha256': createHash('sha256').update(body).digest('hex'),
    };
    return this.#iam.send({ method: 'POST', path: '/', headers, body });
  }
}

function pathOf(bucket: string): string {
  return `/${encodeValue(bucket)}`;
}

function fieldOf(document: string, name: string): string {
  return new RegExp(`<${name}>([^<]*)<`).exec(document)?.[1] ?? '';
}

/** Returns the body of a success, or of the error `harmlessCode`. */
function textOf({ status, body }: S3Answer, harmlessCode?: string): string {
  const text = body.toString();
  if (status < 300 || fieldOf(text, 'Code') === harmlessCode) return text;
  const reason = fieldOf(text, 'Message') || `status ${status}`;
  throw new StoreError(status < 500 ? 'INVALID_ARGUMENT' : 'UNAVAILABLE', { reason });
}
