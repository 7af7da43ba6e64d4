/** The pages for IAM users and IAM groups, which both hold policies. */
import { Drawer, Group, Paper, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Plus } from 'lucide-react';
import { useLocation } from 'wouter';

import { iam, listIam } from '../api/identity';
import { textAt } from '../api/xml';
import { addressOf, useParameters } from '../parts/address';
import { DialogButton } from '../parts/dialog';
import { time } from '../parts/format';
import { Empty, Loaded, Page, PagedRows, Section } from '../parts/layout';
import { Name, PageLink } from '../parts/text';
import { AccessKeys } from './access-keys';
import { usePolicies } from './policies-page';

type Kind = 'User' | 'Group';

interface Holder {
  readonly kind: Kind;
  readonly name: string;
}

const EMPTY = {
  User: 'There is no user yet. Create one for each person and each program, and attach a policy.',
  Group: 'There is no group yet. A group gives its policies to all its users.',
};

function useHolders(kind: Kind) {
  return useQuery({ queryKey: ['iam', kind], queryFn: () => listIam(`List${kind}s`, `${kind}s`) });
}

export function HoldersPage({ kind }: { readonly kind: Kind }) {
  const [path, navigate] = useLocation();
  const name = useParameters().get('name');
  const button = (
    <DialogButton
      isPrimary
      icon={<Plus size={16} aria-hidden />}
      dialog={{
        title: `Create a ${kind.toLowerCase()}`,
        fields: { name: { label: 'Name' } },
        action: 'Create',
        run: (values) =>
          iam(`Create${kind}`, { [`${kind}Name`]: values.name }).then(() =>
            navigate(addressOf(path, values)),
          ),
      }}
    />
  );
  const link = (own: string) => (
    <PageLink to={addressOf(path, { name: own })}>
      <Name>{own}</Name>
    </PageLink>
  );
  return (
    <Page title={`${kind}s`} actions={button}>
      <Loaded query={useHolders(kind)}>
        {(holders) => (
          <Paper withBorder p="md">
            <PagedRows
              rows={holders}
              empty={EMPTY[kind]}
              columns={[
                { title: 'Name', cell: (each) => link(textAt(each, `${kind}Name`)) },
                {
                  title: 'Created',
                  kind: 'detail',
                  cell: (each) => time(Date.parse(textAt(each, 'CreateDate'))),
                },
              ]}
            />
          </Paper>
        )}
      </Loaded>
      <Drawer
        opened={name !== null}
        onClose={() => navigate(path)}
        position="right"
        size="xl"
        title={
          <b>
            {kind} <Name>{name ?? ''}</Name>
          </b>
        }
      >
        {name !== null && (
          <Stack>
            <Policies kind={kind} name={name} />
            <Memberships kind={kind} name={name} />
            {kind === 'User' && <AccessKeys UserName={name} title="Access keys" />}
            <Group>
              <DialogButton
                dialog={{
                  title: `Delete the ${kind.toLowerCase()}`,
                  text: 'Remove its policies, memberships and keys first. This cannot be undone.',
                  action: 'Delete',
                  isDangerous: true,
                  run: () =>
                    iam(`Delete${kind}`, { [`${kind}Name`]: name }).then(() => navigate(path)),
                }}
              />
            </Group>
          </Stack>
        )}
      </Drawer>
    </Page>
  );
}

function Policies({ kind, name }: Holder) {
  const holder = { [`${kind}Name`]: name };
  const query = useQuery({
    queryKey: ['iam', kind, name, 'policies'],
    queryFn: async () => ({
      attached: await listIam(`ListAttached${kind}Policies`, 'AttachedPolicies', holder),
      inline: await listIam(`List${kind}Policies`, 'PolicyNames', holder),
    }),
  });
  const choices = usePolicies().data?.map((policy) => ({ value: policy.arn, label: policy.name }));
  const button = (
    <DialogButton
      dialog={{
        title: 'Attach a policy',
        fields: {
          PolicyArn: {
            label: choices === undefined ? 'ARN of the policy' : 'Policy',
            choices,
            initial: choices && 'arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess',
          },
        },
        action: 'Attach',
        run: (values) => iam(`Attach${kind}Policy`, { ...holder, ...values }),
      }}
    />
  );
  const detach = (PolicyArn: string) => (
    <DialogButton
      dialog={{
        title: 'Detach the policy',
        text: <Name>{PolicyArn}</Name>,
        action: 'Detach',
        run: () => iam(`Detach${kind}Policy`, { ...holder, PolicyArn }),
      }}
    >
      Detach
    </DialogButton>
  );
  return (
    <Section title="Policies" actions={button}>
      <Loaded query={query}>
        {({ attached, inline }) => (
          <>
            <PagedRows
              rows={attached}
              empty="None is attached. Only a policy gives permissions; a user also has those of its groups."
              columns={[
                {
                  title: 'Name',
                  cell: (each) => (
                    <PageLink to={addressOf('/policies', { arn: textAt(each, 'PolicyArn') })}>
                      <Name>{textAt(each, 'PolicyName')}</Name>
                    </PageLink>
                  ),
                },
                {
                  title: 'Actions',
                  kind: 'controls',
                  cell: (each) => detach(textAt(each, 'PolicyArn')),
                },
              ]}
            />
            {inline.length > 0 && (
              <Empty>
                It also has inline policies:{' '}
                <Name>{inline.map(({ textContent }) => textContent).join(', ')}</Name>
              </Empty>
            )}
          </>
        )}
      </Loaded>
    </Section>
  );
}

function Memberships({ kind, name }: Holder) {
  const other = kind === 'User' ? 'Group' : 'User';
  const holder = { [`${kind}Name`]: name };
  const nameOf = (element: Element): string => textAt(element, `${other}Name`);
  const query = useQuery({
    queryKey: ['iam', kind, name, 'memberships'],
    queryFn: async () =>
      (await listIam(kind === 'User' ? 'ListGroupsForUser' : 'GetGroup', `${other}s`, holder)).map(
        nameOf,
      ),
  });
  const change = (action: string, chosen: string) =>
    iam(action, { ...holder, [`${other}Name`]: chosen });
  const choices = useHolders(other).data?.map(nameOf);
  const button = (
    <DialogButton
      dialog={{
        title: kind === 'User' ? 'Add to a group' : 'Add a user',
        fields: { chosen: { label: other, choices: choices?.length === 0 ? undefined : choices } },
        action: 'Add',
        run: ({ chosen }) => change('AddUserToGroup', chosen),
      }}
    />
  );
  const remove = (chosen: string) => (
    <DialogButton
      dialog={{
        title: 'End the membership',
        text: 'The user loses the policies of the group.',
        action: 'Remove',
        run: () => change('RemoveUserFromGroup', chosen),
      }}
    >
      Remove
    </DialogButton>
  );
  return (
    <Section title={`${other}s`} actions={button}>
      <Loaded query={query}>
        {(names) => (
          <PagedRows
            rows={names}
            empty={kind === 'User' ? 'The user is in no group.' : 'The group has no user yet.'}
            columns={[
              {
                title: 'Name',
                cell: (each) => (
                  <PageLink to={addressOf(`/${other.toLowerCase()}s`, { name: each })}>
                    <Name>{each}</Name>
                  </PageLink>
                ),
              },
              { title: 'Actions', kind: 'controls', cell: remove },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}
