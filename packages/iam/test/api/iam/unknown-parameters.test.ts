import { CreateUserCommand, ListUsersCommand } from '@aws-sdk/client-iam';

import { ClusterGateway, refusalOf } from '../../../../gateway/test/support/cluster-gateway';

it('a change with a parameter that we do not know is refused, and changes nothing', async () => {
  const gateway = await ClusterGateway.start();
  try {
    const iam = gateway.iam();
    const command = new CreateUserCommand({ UserName: 'bounded', Tags: [] });
    command.middlewareStack.add(
      (next) => (args) => {
        const request = args.request as { body: string };
        request.body += '&PermissionBoundary=misspelt';
        return next(args);
      },
      { step: 'build', priority: 'high' },
    );
    expect(await refusalOf(iam.send(command))).toMatch(/ValidationError/);
    expect((await iam.send(new ListUsersCommand())).Users).toEqual([]);
    await iam.send(new CreateUserCommand({ UserName: 'bounded', Tags: [] }));
  } finally {
    await gateway.close();
  }
});
