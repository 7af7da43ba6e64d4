import { Drawer, Group, Paper, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Plus } from 'lucide-react';
import { useLocation } from 'wouter';

import { requireUnchanged } from '../api/call';
import { iam, listIam } from '../api/identity';
import { textAt } from '../api/xml';
import { PolicyText } from '../buckets/protection-settings';
import { addressOf, useParameters } from '../parts/address';
import { DialogButton } from '../parts/dialog';
import { Empty, Loaded, Page, PagedRows } from '../parts/layout';
import { policyOf } from '../parts/policy-editor';
import { Name, PageLink } from '../parts/text';

/** IAM's limit on the versions of a managed policy. */
const VERSIONS_MAX = 5;
const EXAMPLE = policyOf({
  Effect: 'Allow',
  Action: ['s3:ListBucket', 's3:GetObject'],
  Resource: ['arn:aws:s3:::photos', 'arn:aws:s3:::photos/*'],
});

const isBuiltIn = (arn: string): boolean => arn.startsWith('arn:aws:iam::aws:');

export function usePolicies() {
  const read = async () =>
    (await listIam('ListPolicies', 'Policies')).map((each) => ({
      name: textAt(each, 'PolicyName'),
      arn: textAt(each, 'Arn'),
      holders: textAt(each, 'AttachmentCount'),
    }));
  return useQuery({ queryKey: ['iam', 'policies'], queryFn: read });
}

export function PoliciesPage() {
  const [path, navigate] = useLocation();
  const chosen = useParameters().get('arn');
  const button = (
    <DialogButton
      isPrimary
      icon={<Plus size={16} aria-hidden />}
      dialog={{
        title: 'Create a policy',
        fields: {
          PolicyName: { label: 'Name' },
          PolicyDocument: { label: 'Document', type: 'policy', initial: EXAMPLE },
        },
        action: 'Create',
        run: (values) => iam('CreatePolicy', values),
      }}
    />
  );
  return (
    <Page title="Policies" actions={button}>
      <Loaded query={usePolicies()}>
        {(policies) => (
          <Paper withBorder p="md">
            <PagedRows
              rows={policies}
              empty="There is no policy yet."
              columns={[
                {
                  title: 'Name',
                  cell: ({ name, arn }) => (
                    <PageLink to={addressOf(path, { arn })}>
                      <Name>{name}</Name>
                    </PageLink>
                  ),
                },
                {
                  title: 'Kind',
                  kind: 'detail',
                  cell: ({ arn }) => (isBuiltIn(arn) ? 'built in' : 'of this account'),
                },
                { title: 'Attached', cell: ({ holders }) => holders },
              ]}
            />
          </Paper>
        )}
      </Loaded>
      <Drawer
        opened={chosen !== null}
        onClose={() => navigate(path)}
        position="right"
        size="xl"
        title={
          <b>
            <Name>{chosen ?? ''}</Name>
          </b>
        }
      >
        {chosen !== null && <Policy PolicyArn={chosen} onDeleted={() => navigate(path)} />}
      </Drawer>
    </Page>
  );
}

async function readPolicy(PolicyArn: string): Promise<string> {
  const VersionId = textAt(await iam('GetPolicy', { PolicyArn }), 'Policy/DefaultVersionId');
  const text = textAt(
    await iam('GetPolicyVersion', { PolicyArn, VersionId }),
    'PolicyVersion/Document',
  );
  return JSON.stringify(JSON.parse(decodeURIComponent(text)), null, 2);
}

function Policy({
  PolicyArn,
  onDeleted,
}: {
  readonly PolicyArn: string;
  readonly onDeleted: () => void;
}) {
  const query = useQuery({
    queryKey: ['iam', 'policy', PolicyArn],
    queryFn: () => readPolicy(PolicyArn),
  });
  /** Deletes all but the newest `count` non-default policy versions. */
  const keepOlder = async (count: number): Promise<void> => {
    const versions = await listIam('ListPolicyVersions', 'Versions', { PolicyArn });
    const older = versions
      .filter((each) => textAt(each, 'IsDefaultVersion') !== 'true')
      .map((each) => textAt(each, 'VersionId'));
    for (const VersionId of older
      .sort((a, b) => Number(b.slice(1)) - Number(a.slice(1)))
      .slice(count))
      await iam('DeletePolicyVersion', { PolicyArn, VersionId });
  };
  return (
    <Stack>
      <Loaded query={query}>
        {(text) => (
          <>
            <PolicyText text={text} />
            {isBuiltIn(PolicyArn) ? (
              <Empty>A built-in policy cannot be changed.</Empty>
            ) : (
              <Group gap="xs">
                <DialogButton
                  dialog={{
                    title: 'Edit the policy',
                    text: `It applies at once. IAM keeps ${VERSIONS_MAX} versions, so the oldest may go.`,
                    fields: {
                      PolicyDocument: { label: 'Document', type: 'policy', initial: text },
                    },
                    action: 'Save',
                    run: async (values) => {
                      requireUnchanged('policy', (await readPolicy(PolicyArn)) === text);
                      await keepOlder(VERSIONS_MAX - 2);
                      return iam('CreatePolicyVersion', {
                        ...values,
                        PolicyArn,
                        SetAsDefault: 'true',
                      });
                    },
                  }}
                />
                <DialogButton
                  dialog={{
                    title: 'Delete the policy',
                    text: 'Detach it from all users, groups and roles first. Its versions are deleted too.',
                    action: 'Delete',
                    isDangerous: true,
                    run: () =>
                      keepOlder(0)
                        .then(() => iam('DeletePolicy', { PolicyArn }))
                        .then(onDeleted),
                  }}
                />
              </Group>
            )}
          </>
        )}
      </Loaded>
    </Stack>
  );
}
