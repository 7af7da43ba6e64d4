import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ListUsersCommand, UpdateUserCommand } from '@aws-sdk/client-iam';
import { CreateBucketCommand, ListObjectsV2Command, ListBucketsCommand } from '@aws-sdk/client-s3';
import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { IdentityCommitter } from '@azimuth/iam';

import { ClusterGateway, refusalOf, ROOT } from '../../../../gateway/test/support/cluster-gateway';
import { ACCOUNT, CANONICAL_ID, FILE, SECRET } from '../../identity/declared-file';

describe('a gateway with a file of identities', () => {
  let directory = '';
  let path = '';
  let gateway: ClusterGateway;

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-identities-'));
    path = join(directory, 'identities.json');
    writeFileSync(path, JSON.stringify(FILE));
    gateway = await ClusterGateway.start({ identitiesFile: path });
    await settled(7);
  });

  afterEach(async () => {
    await gateway.close();
    rmSync(directory, { recursive: true });
  });

  const root = { accessKeyId: 'TENANTROOT01', secretAccessKey: SECRET };
  const bob = { accessKeyId: 'TENANTBOB001', secretAccessKey: `${SECRET} of bob` };

  /** The file is applied in the background. Waits until the metadata service has all records. */
  async function settled(count: number): Promise<void> {
    const { view } = gateway.metadata;
    const total = (): number =>
      (['account', 'user', 'group', 'role', 'policy', 'access-key'] as const)
        .map((kind) => view.identities().list(kind, '').length)
        .reduce((sum, each) => sum + each, 0);
    while (total() !== count) await new Promise((resolve) => setImmediate(resolve));
  }

  it('is ready only when the keys of the file work', async () => {
    await gateway.close();
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    const commit = jest.spyOn(IdentityCommitter.prototype, 'commit');
    commit.mockImplementationOnce(async function (this: IdentityCommitter, ...args) {
      await held;
      return this.commit(...args);
    });
    gateway = await ClusterGateway.start({ identitiesFile: path, adminPort: 0 });
    const ask = () => fetch(`http://127.0.0.1:${gateway.service.adminPort}/readyz`);
    const early = await (await ask()).text();
    release();
    while (!(await ask()).ok);
    commit.mockRestore();

    expect(early).toContain('the identities file');
    await gateway.s3(bob).send(new ListBucketsCommand({}));
  });

  it('lets in accounts and users, each with their own', async () => {
    await gateway.s3(root).send(new CreateBucketCommand({ Bucket: 'of-tenant' }));
    await gateway.s3().send(new CreateBucketCommand({ Bucket: 'of-cluster' }));
    await gateway.s3(bob).send(new CreateBucketCommand({ Bucket: 'of-bob' }));
    const { Buckets, Owner } = await gateway.s3(root).send(new ListBucketsCommand({}));
    const identity = await gateway.sts(bob).send(new GetCallerIdentityCommand({}));
    const foreign = gateway.s3(root).send(new ListObjectsV2Command({ Bucket: 'of-cluster' }));

    expect(Buckets?.map(({ Name }) => Name)).toEqual(['of-bob', 'of-tenant']);
    expect(Owner).toMatchObject({ ID: CANONICAL_ID });
    expect(identity.Arn).toBe('arn:aws:iam::111122223333:user/bob');
    expect(await refusalOf(foreign)).toBe('AccessDenied');
  });

  it('keeps accounts apart in IAM', async () => {
    const own = await gateway.iam(root).send(new ListUsersCommand({}));
    const others = await gateway.iam().send(new ListUsersCommand({}));

    expect(own.Users?.map(({ UserName }) => UserName)).toEqual(['bob']);
    expect(others.Users).toEqual([]);
  });

  it('does not let the API change what is declared', async () => {
    const rename = gateway
      .iam(root)
      .send(new UpdateUserCommand({ UserName: 'bob', NewUserName: 'eve' }));

    expect(await refusalOf(rename)).toBe('UnmodifiableEntityException');
  });

  it('follows the file on reload, and keeps what it has when the file is bad', async () => {
    writeFileSync(path, '{"accounts": 1}');
    gateway.service.reload();
    await gateway.s3(bob).send(new ListBucketsCommand({}));
    expect(gateway.log.lines.join('\n')).toContain(
      'identities file is invalid; keeping the current identities',
    );

    writeFileSync(path, JSON.stringify({ accounts: [{ ...ACCOUNT, users: [] }] }));
    gateway.service.reload();
    await settled(5);

    expect(await refusalOf(gateway.s3(bob).send(new ListBucketsCommand({})))).toBe(
      'InvalidAccessKeyId',
    );
    await gateway.s3(root).send(new ListBucketsCommand({}));
    expect(gateway.log.lines.join('\n')).not.toContain(SECRET);
  });

  it('does not start with a bad file, nor with the key of the configuration in it', async () => {
    writeFileSync(path, '{}');
    await expect(ClusterGateway.start({ identitiesFile: path })).rejects.toThrow(
      'INVALID_ARGUMENT',
    );
    const keys = [{ accessKey: ROOT.accessKeyId, secretKey: SECRET }];
    writeFileSync(path, JSON.stringify({ accounts: [{ ...ACCOUNT, keys }] }));
    await expect(ClusterGateway.start({ identitiesFile: path })).rejects.toThrow(
      'INVALID_ARGUMENT',
    );
    await expect(ClusterGateway.start({ identitiesFile: '/nowhere' })).rejects.toThrow();
  });
});
