import { Group, Stack, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useLocation } from 'wouter';

import { iam, listIam } from '../api/identity';
import { useUser } from '../api/session';
import { textAt } from '../api/xml';
import { addressOf, useParameters } from '../parts/address';
import { DialogButton } from '../parts/dialog';
import type { DialogSpec } from '../parts/dialog';
import { time } from '../parts/format';
import { Loaded, Page, Rows, Section } from '../parts/layout';
import { Name, Notice, State } from '../parts/text';

export function AccessKeysPage() {
  const [{ kind }, [, navigate], role] = [useUser(), useLocation(), useParameters().get('role')];
  const chooseRole: DialogSpec<'name'> = {
    title: 'Keys of a role',
    fields: { name: { label: 'Role' } },
    action: 'Show',
    run: ({ name }) => {
      navigate(addressOf('/access-keys', { role: name }));
      return Promise.resolve();
    },
  };
  const about = {
    root: 'They may do everything in this account. A user with a policy is safer for a program.',
    user: 'They may do what you may do.',
    'assumed-role': 'They may do what you may do, and end after 30 days.',
  };
  return (
    <Page title="Access keys" actions={<DialogButton dialog={chooseRole} />}>
      <AccessKeys UserName="" title="Your keys" about={about[kind]} />
      {role !== null && (
        <AccessKeys
          UserName={`role:${role}`}
          title="Keys of the role"
          about="People with single sign-on have made them."
        />
      )}
    </Page>
  );
}

interface AccessKeysProps {
  /** The IAM user whose keys are shown. Empty for the signed-in user. */
  readonly UserName: string;
  readonly title: string;
  readonly about?: string;
}

export function AccessKeys({ UserName, title, about }: AccessKeysProps) {
  const query = useQuery({
    queryKey: ['access-keys', UserName],
    queryFn: () => listIam('ListAccessKeys', 'AccessKeyMetadata', { UserName }),
  });
  const isOfRole = UserName.startsWith('role:');
  const button = (
    <DialogButton
      dialog={{
        title: 'Create an access key',
        text: 'You see its secret only once.',
        action: 'Create',
        run: async () => {
          const key = await iam('CreateAccessKey', { UserName });
          const field = (label: string, name: string) => (
            <TextInput
              label={label}
              value={textAt(key, `AccessKey/${name}`)}
              readOnly
              onFocus={(event) => event.target.select()}
            />
          );
          return (
            <Stack>
              <Notice tone="warn" title="Copy the secret key now. Nobody can show it again." />
              {field('Access key', 'AccessKeyId')}
              {field('Secret key', 'SecretAccessKey')}
            </Stack>
          );
        },
      }}
    />
  );
  const controls = (key: Element) => {
    const [AccessKeyId, isActive] = [
      textAt(key, 'AccessKeyId'),
      textAt(key, 'Status') === 'Active',
    ];
    const verb = isActive ? 'Disable' : 'Enable';
    const stops = `Programs, presigned URLs and console sessions with ${AccessKeyId} stop working.`;
    const toggle = () =>
      iam('UpdateAccessKey', { UserName, AccessKeyId, Status: isActive ? 'Inactive' : 'Active' });
    return (
      <Group gap="xs" justify="end">
        <DialogButton
          dialog={{
            title: `${verb} the key`,
            text: isActive ? stops : undefined,
            action: verb,
            run: toggle,
          }}
        >
          {verb}
        </DialogButton>
        <DialogButton
          dialog={{
            title: 'Delete the key',
            text: stops,
            action: 'Delete',
            isDangerous: true,
            run: () => iam('DeleteAccessKey', { UserName, AccessKeyId }),
          }}
        >
          Delete
        </DialogButton>
      </Group>
    );
  };
  return (
    <Section title={title} about={about} actions={!isOfRole && button}>
      <Loaded query={query}>
        {(keys) => (
          <Rows
            rows={keys}
            empty="There is no stored key. Create one for an S3 client."
            columns={[
              {
                title: 'Access key',
                cell: (key) => (
                  <Name>
                    {textAt(key, 'AccessKeyId') +
                      (isOfRole ? ` of ${textAt(key, 'UserName')}` : '')}
                  </Name>
                ),
              },
              {
                title: 'State',
                cell: (key) => (
                  <State tone={textAt(key, 'Status') === 'Active' ? 'good' : 'muted'}>
                    {textAt(key, 'Status')}
                  </State>
                ),
              },
              {
                title: 'Created',
                kind: 'detail',
                cell: (key) => time(Date.parse(textAt(key, 'CreateDate'))),
              },
              { title: 'Actions', kind: 'buttons', cell: controls },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}
