import { Group, Stack, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';

import { iam, listIam } from '../api/identity';
import { useUser } from '../api/session';
import { textAt } from '../api/xml';
import { AskButton } from '../parts/dialog';
import { time } from '../parts/format';
import { Loaded, Page, Rows, Section } from '../parts/layout';
import { Notice, State } from '../parts/text';

export function AccessKeysPage() {
  const { kind } = useUser();
  const about = {
    root: 'They may do everything in this account. A user with a policy is safer for a program.',
    user: 'They may do what you may do.',
    'assumed-role': 'They may do what you may do, and end after 30 days.',
  };
  return (
    <Page title="Access keys">
      <AccessKeys UserName="" title="Your keys" about={about[kind]} />
    </Page>
  );
}

interface AccessKeysProps {
  /** Empty for the keys of the caller. */
  readonly UserName: string;
  readonly title: string;
  readonly about?: string;
}

export function AccessKeys({ UserName, title, about }: AccessKeysProps) {
  const query = useQuery({
    queryKey: ['access-keys', UserName],
    queryFn: () => listIam('ListAccessKeys', 'AccessKeyMetadata', { UserName }),
  });
  const button = (
    <AskButton
      question={{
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
    const stops = `Programs, links and console sessions with ${AccessKeyId} stop working.`;
    const toggle = () =>
      iam('UpdateAccessKey', { UserName, AccessKeyId, Status: isActive ? 'Inactive' : 'Active' });
    return (
      <Group gap="xs" justify="end">
        <AskButton
          question={{
            title: `${verb} the key`,
            text: isActive ? stops : undefined,
            action: verb,
            run: toggle,
          }}
        >
          {verb}
        </AskButton>
        <AskButton
          question={{
            title: 'Delete the key',
            text: stops,
            action: 'Delete',
            isDangerous: true,
            run: () => iam('DeleteAccessKey', { UserName, AccessKeyId }),
          }}
        >
          Delete
        </AskButton>
      </Group>
    );
  };
  return (
    <Section title={title} about={about} actions={button}>
      <Loaded query={query}>
        {(keys) => (
          <Rows
            rows={keys}
            empty="There is no stored key. Create one for an S3 client."
            columns={[
              {
                title: 'Access key',
                cell: (key) => <span className="name">{textAt(key, 'AccessKeyId')}</span>,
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
