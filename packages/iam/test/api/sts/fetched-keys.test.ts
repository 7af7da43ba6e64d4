import { generateKeyPairSync, sign } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import {
  CreateOpenIDConnectProviderCommand,
  CreateRoleCommand,
  PutRolePolicyCommand,
} from '@aws-sdk/client-iam';
import { ListBucketsCommand } from '@aws-sdk/client-s3';
import { AssumeRoleWithWebIdentityCommand, GetCallerIdentityCommand } from '@aws-sdk/client-sts';

import {
  allow,
  ClusterGateway,
  refusalOf,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../../../gateway/test/support/cluster-gateway';

/** An identity provider that an account registers. It is not in the settings of the gateway. */
class IdentityProvider {
  readonly #server: Server;
  #key: { readonly id: string; readonly privateKey: KeyObject; readonly jwk: object };

  private constructor() {
    this.#key = newKey('first');
    this.#server = createServer((request, response) => {
      const isKeys = request.url === '/realm/keys';
      const configuration = { issuer: this.issuer, jwks_uri: `${this.issuer}/keys` };
      response.end(JSON.stringify(isKeys ? { keys: [this.#key.jwk] } : configuration));
    });
  }

  static async start(): Promise<IdentityProvider> {
    const provider = new IdentityProvider();
    await new Promise<void>((resolve) => provider.#server.listen(0, '127.0.0.1', resolve));
    return provider;
  }

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/realm`;
  }

  rotate(): void {
    this.#key = newKey('second');
  }

  token(claims: object = {}): string {
    const part = (value: unknown): string =>
      Buffer.from(JSON.stringify(value)).toString('base64url');
    const exp = Math.floor(Date.now() / 1000) + 600;
    const payload = { iss: this.issuer, sub: 'alice', aud: 'app', exp, ...claims };
    const text = `${part({ alg: 'RS256', kid: this.#key.id })}.${part(payload)}`;
    const signature = sign('RSA-SHA256', Buffer.from(text), this.#key.privateKey);
    return `${text}.${signature.toString('base64url')}`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

function newKey(id: string): { id: string; privateKey: KeyObject; jwk: object } {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  return { id, privateKey, jwk: { ...publicKey.export({ format: 'jwk' }), kid: id } };
}

let provider: IdentityProvider;
let gateway: ClusterGateway;

beforeEach(async () => {
  provider = await IdentityProvider.start();
});

afterEach(async () => {
  provider.close();
  await gateway.close();
});

async function registeredRole(): Promise<string> {
  const iam = gateway.iam();
  const { OpenIDConnectProviderArn: Federated } = await iam.send(
    new CreateOpenIDConnectProviderCommand({ Url: provider.issuer, ClientIDList: ['app'] }),
  );
  return makeRole(Federated ?? '');
}

async function makeRole(Federated: string): Promise<string> {
  const iam = gateway.iam();
  const name = provider.issuer.replace('http://', '');
  const AssumeRolePolicyDocument = trust({ Federated }, 'sts:AssumeRoleWithWebIdentity', {
    Condition: { StringEquals: { [`${name}:sub`]: 'alice' } },
  });
  const made = await iam.send(new CreateRoleCommand({ RoleName: 'web', AssumeRolePolicyDocument }));
  const PolicyDocument = allow('s3:ListAllMyBuckets');
  await iam.send(new PutRolePolicyCommand({ RoleName: 'web', PolicyName: 'own', PolicyDocument }));
  return made.Role?.Arn ?? '';
}

async function assume(RoleArn: string, WebIdentityToken: string): Promise<Keys> {
  const call = { RoleArn, RoleSessionName: 'session', WebIdentityToken };
  const { Credentials } = await gateway
    .sts({ accessKeyId: '', secretAccessKey: '' })
    .send(new AssumeRoleWithWebIdentityCommand(call));
  return {
    accessKeyId: Credentials?.AccessKeyId ?? '',
    secretAccessKey: Credentials?.SecretAccessKey ?? '',
    sessionToken: Credentials?.SessionToken ?? '',
  };
}

it('a provider that an account registers vouches for its users, also with new keys', async () => {
  gateway = await ClusterGateway.start({ oidcLoopbackHttp: true });
  const role = await registeredRole();

  const before = await assume(role, provider.token());
  provider.rotate();
  const after = await assume(role, provider.token());

  for (const session of [before, after]) {
    await gateway.s3(session).send(new ListBucketsCommand({}));
  }
  expect(await refusalOf(assume(role, provider.token({ sub: 'bob' })))).toBe('AccessDenied');
  expect(await refusalOf(assume(role, provider.token({ aud: 'x' })))).toBe(
    'InvalidIdentityTokenException',
  );
});

it('an issuer of the settings is good for every account', async () => {
  gateway = await ClusterGateway.start({
    oidcLoopbackHttp: true,
    oidc: [{ issuer: provider.issuer, clientIds: ['app'] }],
  });
  const { Account } = await gateway.sts().send(new GetCallerIdentityCommand({}));
  const name = provider.issuer.replace('http://', '');
  const role = await makeRole(`arn:aws:iam::${Account ?? ''}:oidc-provider/${name}`);

  const session = await assume(role, provider.token());

  await gateway.s3(session).send(new ListBucketsCommand({}));
});

it('nobody registers an http: provider, nor gets one asked, outside of tests', async () => {
  gateway = await ClusterGateway.start();

  expect(await refusalOf(registeredRole())).toBe('ValidationError');

  const call = { Url: provider.issuer.replace('http:', 'https:'), ClientIDList: ['app'] };
  const made = await gateway.iam().send(new CreateOpenIDConnectProviderCommand(call));
  const role = await makeRole(made.OpenIDConnectProviderArn ?? '');
  expect(await refusalOf(assume(role, provider.token()))).toBe('InvalidIdentityTokenException');
  const token = provider.token({ iss: call.Url });
  expect(await refusalOf(assume(role, token))).toBe('IDPCommunicationErrorException');
});
