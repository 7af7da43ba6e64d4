import { setImmediate as nextTurn } from 'node:timers/promises';

import { CreateUserCommand, ListUsersCommand } from '@aws-sdk/client-iam';
import type { IdentityChange, TokenKeyRecord } from '@azimuth/records';

import { Harness, OWNER } from '../../../../gateway/test/s3/harness';
import { ClusterGateway } from '../../../../gateway/test/support/cluster-gateway';

const put = (name: string): IdentityChange => {
  const record: TokenKeyRecord = { keyId: name, sealedSecret: 's', createdMs: 1 };
  return { kind: 'token-key', name, record };
};

const { signal } = new AbortController();

describe('changes of identities', () => {
  it('of one gateway do not conflict, however many come at once', async () => {
    const gateway = await ClusterGateway.start();
    const iam = gateway.iam();
    const names = Array.from({ length: 40 }, (_, i) => `user-${String(i).padStart(2, '0')}`);
    await Promise.all(names.map((UserName) => iam.send(new CreateUserCommand({ UserName }))));
    const { Users } = await iam.send(new ListUsersCommand({}));
    await gateway.close();

    expect(Users?.map(({ UserName }) => UserName)).toEqual(names);
  });

  // OpenTofu got 409 for an aws_s3_account_public_access_block while it changed users and roles.
  it('include those of Block Public Access', async () => {
    const harness = await Harness.create();
    const { metadata } = harness;
    const root = metadata.root.bind(metadata);
    const commands = jest
      .spyOn(metadata, 'root')
      .mockImplementation((...args) => nextTurn().then(() => root(...args)));
    const others = Array.from({ length: 40 }, (_, i) =>
      harness.context.committer.commit(() => ({ changes: [put(`other${i}`)] }), signal),
    );
    const reply = await harness.send('PutAccountPublicAccessBlock', {
      bucket: null,
      headers: { 'x-amz-account-id': OWNER.accountId },
      body: '<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>',
    });
    await Promise.all(others);

    expect(reply).toMatchObject({ status: 200 });
    // No change had to be sent twice.
    expect(commands).toHaveBeenCalledTimes(others.length + 1);
  });
});
