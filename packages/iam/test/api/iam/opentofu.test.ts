/** Calls of the AWS provider 6.46 of OpenTofu, as test/services/opentofu.test.ts makes it send. */
import {
  CreateOpenIDConnectProviderCommand,
  CreateRoleCommand,
  CreateUserCommand,
  DeleteLoginProfileCommand,
  GetLoginProfileCommand,
  GetOpenIDConnectProviderCommand,
  ListInstanceProfilesForRoleCommand,
  ListMFADevicesCommand,
  ListOpenIDConnectProviderTagsCommand,
  ListServiceSpecificCredentialsCommand,
  ListSigningCertificatesCommand,
  ListSSHPublicKeysCommand,
  ListVirtualMFADevicesCommand,
  TagOpenIDConnectProviderCommand,
  UntagOpenIDConnectProviderCommand,
} from '@aws-sdk/client-iam';
import type { IAMClient } from '@aws-sdk/client-iam';

import { ClusterGateway, refusalOf, trust } from '../../../../gateway/test/support/cluster-gateway';

let gateway: ClusterGateway;
let iam: IAMClient;

beforeAll(async () => {
  gateway = await ClusterGateway.start();
  iam = gateway.iam();
  const { User } = await iam.send(new CreateUserCommand({ UserName: 'known' }));
  const AssumeRolePolicyDocument = trust({ AWS: User!.Arn! });
  await iam.send(new CreateRoleCommand({ RoleName: 'known', AssumeRolePolicyDocument }));
});

afterAll(() => gateway.close());

describe('before it deletes a role, or a user with force_destroy', () => {
  it.each<[string, (UserName: string) => Promise<object>]>([
    [
      'InstanceProfiles',
      (RoleName) => iam.send(new ListInstanceProfilesForRoleCommand({ RoleName })),
    ],
    ['SSHPublicKeys', (UserName) => iam.send(new ListSSHPublicKeysCommand({ UserName }))],
    ['MFADevices', (UserName) => iam.send(new ListMFADevicesCommand({ UserName }))],
    ['Certificates', (UserName) => iam.send(new ListSigningCertificatesCommand({ UserName }))],
    [
      'ServiceSpecificCredentials',
      (UserName) => iam.send(new ListServiceSpecificCredentialsCommand({ UserName })),
    ],
  ])('it finds no %s', async (name, list) => {
    expect(await list('known')).toMatchObject({ [name]: [], IsTruncated: false });
    expect(await refusalOf(list('unknown'))).toBe('NoSuchEntityException');
  });

  it('it finds no virtual MFA devices and no password', async () => {
    expect((await iam.send(new ListVirtualMFADevicesCommand({}))).VirtualMFADevices).toEqual([]);
    const user = { UserName: 'known' };
    const refusals = [
      await refusalOf(iam.send(new GetLoginProfileCommand(user))),
      await refusalOf(iam.send(new DeleteLoginProfileCommand(user))),
    ];
    expect(refusals).toEqual(['NoSuchEntityException', 'NoSuchEntityException']);
  });
});

it('an OpenID Connect provider keeps its tags, so default_tags leave no change in a plan', async () => {
  const [first, second] = ['first', '__proto__'].map((Key) => ({ Key, Value: 'tag' }));
  const { OpenIDConnectProviderArn, Tags } = await iam.send(
    new CreateOpenIDConnectProviderCommand({ Url: 'https://idp.example.com', Tags: [first!] }),
  );
  const provider = { OpenIDConnectProviderArn };
  expect(Tags).toEqual([first]);
  expect((await iam.send(new GetOpenIDConnectProviderCommand(provider))).Tags).toEqual([first]);

  await iam.send(new TagOpenIDConnectProviderCommand({ ...provider, Tags: [second!] }));
  await iam.send(new UntagOpenIDConnectProviderCommand({ ...provider, TagKeys: ['first'] }));

  const listed = await iam.send(new ListOpenIDConnectProviderTagsCommand(provider));
  expect(listed.Tags).toEqual([second]);
});
