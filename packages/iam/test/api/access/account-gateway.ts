import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { get } from 'node:http';
import type { IncomingMessage } from 'node:http';

import { required, encryptText } from '@azimuth/common';
import { clusterRootPrincipal } from '@azimuth/iam';
import { accessKeyPurpose, identityName } from '@azimuth/records';
import type { IdentityChange, UserRecord } from '@azimuth/records';
import type { BucketConfigurationName } from '@azimuth/s3-protocol';
import { TEST_ROOT_KEY } from '@azimuth/testkit';
import type { MemoryMetadataClient } from '@azimuth/testkit';

import type { GatewayService } from '../../../../gateway/src/gateway-service';
import {
  CLUSTER_ID,
  CLUSTER_REGION,
  ClusterGateway,
  ROOT,
} from '../../../../gateway/test/support/cluster-gateway';
import { sha256, signHeaders } from '../../../../gateway/test/support/sigv4-signer';
import { send } from '../../../../gateway/test/support/test-gateway';
import type { TestResponse } from '../../../../gateway/test/support/test-gateway';

export const OWNER = clusterRootPrincipal(CLUSTER_ID);
export const OTHER_ACCOUNT = {
  accountId: '222233334444',
  canonicalId: '2'.repeat(64),
  displayName: 'other',
};
const SECRET = 'a secret for every key of these tests';

/** The possible callers: the roots of two accounts, a user of each, and an anonymous caller. */
export type Caller = 'owner' | 'alice' | 'other' | 'bob' | 'nobody';

const KEYS: Readonly<Record<Exclude<Caller, 'nobody'>, string>> = {
  owner: ROOT.accessKeyId,
  alice: 'ALICEKEY00000001',
  other: 'OTHERKEY00000001',
  bob: 'BOBKEY0000000001',
};
const ACCOUNT_OF = { alice: OWNER.accountId, bob: OTHER_ACCOUNT.accountId };

export const ALICE_ARN = `arn:aws:iam::${OWNER.accountId}:user/alice`;
export const BOB_ARN = `arn:aws:iam::${OTHER_ACCOUNT.accountId}:user/bob`;

export interface Call {
  readonly method: string;
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** A whole gateway over the reference models. Tests change the policies of its users. */
export class AccountGateway {
  readonly metadata: MemoryMetadataClient;
  readonly #service: GatewayService;

  private constructor({ metadata, service }: ClusterGateway) {
    this.metadata = metadata;
    this.#service = service;
  }

  static async start(settings: Readonly<Record<string, unknown>> = {}): Promise<AccountGateway> {
    const gateway = new AccountGateway(await ClusterGateway.start(settings));
    await gateway.#addIdentities();
    return gateway;
  }

  /** Can be used only when the settings have a website port. */
  get websitePort(): number {
    return required(this.#service.websitePort, 'port for websites');
  }

  close(): Promise<void> {
    return this.#service.close();
  }

  call(caller: Caller, call: Call): Promise<TestResponse> {
    const { method, target, body = '' } = call;
    const headers = this.#headersOf(caller, call);
    return send(
      { port: this.#service.httpPort },
      { method, target, headers, ...(body === '' ? {} : { body: Buffer.from(body) }) },
    );
  }

  /** Sends a GET, and resolves when the response headers arrive. */
  async open(caller: Caller, target: string): Promise<IncomingMessage> {
    const headers = this.#headersOf(caller, { method: 'GET', target });
    const request = get(`http://127.0.0.1:${this.#service.httpPort}${target}`, { headers });
    return ((await once(request, 'response')) as [IncomingMessage])[0];
  }

  #headersOf(caller: Caller, { method, target, headers = {}, body = '' }: Call) {
    const host = `127.0.0.1:${this.#service.httpPort}`;
    const timestamp = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
    const integrity = { 'content-md5': createHash('md5').update(body).digest('base64') };
    const unsigned = {
      method,
      target,
      headers: { host, ...(body === '' ? {} : integrity), ...headers },
      payloadHash: sha256(body),
    };
    return caller === 'nobody'
      ? unsigned.headers
      : signHeaders(unsigned, {
          accessKeyId: KEYS[caller],
          secretKey: caller === 'owner' ? ROOT.secretAccessKey : SECRET,
          region: CLUSTER_REGION,
          timestamp,
        });
  }

  /** Calls as the owner, and fails when the call is refused. */
  async arrange(method: string, target: string, body = '', headers = {}): Promise<TestResponse> {
    const response = await this.call('owner', { method, target, body, headers });
    if (response.status >= 300) throw new Error(`${method} ${target}: ${response.body.toString()}`);
    return response;
  }

  /** Replaces all policies of a user by this one. */
  async allow(
    user: 'alice' | 'bob',
    policy: string,
    change: Partial<UserRecord> = {},
  ): Promise<void> {
    await this.commit([userChange(user, { inlinePolicies: { policy }, ...change })]);
  }

  async configure(bucket: string, name: BucketConfigurationName, value: unknown): Promise<void> {
    const document = value === null ? null : JSON.stringify(value);
    const record = required(await this.metadata.view.bucket(bucket), 'bucket');
    await this.metadata.root('SetBucketConfiguration', {
      name: bucket,
      bucketId: record.bucketId,
      configuration: name,
      document,
    });
  }

  async commit(changes: readonly IdentityChange[]): Promise<void> {
    const { revision } = this.metadata.view.identities();
    await this.metadata.root('CommitIdentities', { expectedRevision: revision, changes });
  }

  async #addIdentities(): Promise<void> {
    const common = { createdMs: 0, isDeclared: false };
    const key = (accessKeyId: string, accountId: string, userName: string | null) => ({
      kind: 'access-key' as const,
      name: accessKeyId,
      record: {
        ...common,
        accessKeyId,
        sealedSecretKey: encryptText(
          TEST_ROOT_KEY,
          accessKeyPurpose({ accessKeyId, accountId, userName }),
          SECRET,
        ),
        accountId,
        userName,
        isActive: true,
      },
    });
    await this.commit([
      {
        kind: 'account',
        name: OTHER_ACCOUNT.accountId,
        record: {
          ...common,
          ...OTHER_ACCOUNT,
          email: 'other@example.com',
          publicAccessBlock: null,
        },
      },
      userChange('alice', {}),
      userChange('bob', {}),
      key(KEYS.alice, OWNER.accountId, 'alice'),
      key(KEYS.bob, OTHER_ACCOUNT.accountId, 'bob'),
      key(KEYS.other, OTHER_ACCOUNT.accountId, null),
    ]);
  }
}

function userChange(userName: 'alice' | 'bob', change: Partial<UserRecord>): IdentityChange {
  const accountId = ACCOUNT_OF[userName];
  return {
    kind: 'user',
    name: identityName(accountId, userName),
    record: {
      accountId,
      userName,
      userId: `AIDA${userName.toUpperCase()}`,
      path: '/',
      createdMs: 0,
      isDeclared: false,
      inlinePolicies: {},
      attachedPolicyArns: [],
      groups: [],
      permissionsBoundaryArn: null,
      tags: {},
      ...change,
    },
  };
}
