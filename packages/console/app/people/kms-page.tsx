import { Group, Paper } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Plus } from 'lucide-react';

import { hasCode } from '../api/call';
import { kms } from '../api/identity';
import { DialogButton } from '../parts/dialog';
import { Loaded, Page, Rows } from '../parts/layout';
import { Name, State } from '../parts/text';

const DELETION_DAYS = 30;

interface Key {
  readonly KeyId: string;
  readonly Description?: string;
  /** The KMS key's state, such as `Enabled`. Absent if DescribeKey is denied. */
  readonly KeyState?: string;
  readonly KeyManager?: string;
}

async function listKeys(): Promise<Key[]> {
  const { Keys } = await kms<{ Keys: Key[] }>('ListKeys', { Limit: 1_000 });
  const describe = ({ KeyId }: Key): Promise<Key> =>
    kms<{ KeyMetadata: Key }>('DescribeKey', { KeyId }).then(
      ({ KeyMetadata }) => KeyMetadata,
      (error: unknown) => {
        if (hasCode(error, /^AccessDenied$/)) return { KeyId };
        throw error;
      },
    );
  return Promise.all(Keys.map(describe));
}

export function KmsPage() {
  const query = useQuery({ queryKey: ['kms-keys'], queryFn: listKeys });
  const button = (
    <DialogButton
      isPrimary
      icon={<Plus size={16} aria-hidden />}
      dialog={{
        title: 'Create a KMS key',
        fields: { Description: { label: 'What is it for?' } },
        action: 'Create',
        run: (values) => kms('CreateKey', values),
      }}
    />
  );
  return (
    <Page title="KMS keys" actions={button}>
      <Loaded query={query}>
        {(keys) => (
          <Paper withBorder p="md">
            <Rows
              rows={keys}
              empty="There is no key yet. Create one, and choose it in the settings of a bucket."
              columns={[
                {
                  title: 'Key',
                  cell: ({ KeyId, Description = '' }) => (
                    <>
                      <b>
                        <Name>{Description}</Name>
                      </b>
                      <br />
                      <Name>{KeyId}</Name>
                    </>
                  ),
                },
                {
                  title: 'State',
                  cell: ({ KeyState = 'No access' }) => (
                    <State tone={KeyState === 'Enabled' ? 'good' : 'warn'}>
                      {KeyState.replace(/(?<=.)D/, ' d')}
                    </State>
                  ),
                },
                {
                  title: 'Actions',
                  kind: 'buttons',
                  cell: (key) =>
                    key.KeyManager === 'CUSTOMER' ? (
                      <Controls {...key} />
                    ) : (
                      key.KeyManager && 'Managed by the cluster'
                    ),
                },
              ]}
            />
          </Paper>
        )}
      </Loaded>
    </Page>
  );
}

function Controls({ KeyId, KeyState }: Key) {
  const button = (label: string, action: string, text: string, isDangerous = false) => (
    <DialogButton
      dialog={{
        title: `${label}: ${KeyId}`,
        text,
        action: label,
        isDangerous,
        run: () =>
          kms(action, {
            KeyId,
            ...(action === 'ScheduleKeyDeletion' && { PendingWindowInDays: DELETION_DAYS }),
          }),
      }}
    >
      {label}
    </DialogButton>
  );
  if (KeyState === 'PendingDeletion')
    return button('Keep', 'CancelKeyDeletion', 'The key stays, but is disabled.');
  return (
    <Group gap="xs" justify="end">
      {KeyState === 'Enabled' &&
        button(
          'Rotate',
          'RotateKeyOnDemand',
          'New data gets new key material. Old data stays readable.',
        )}
      {KeyState === 'Enabled'
        ? button(
            'Disable',
            'DisableKey',
            'Nobody can read the objects under this key until it is enabled again.',
            true,
          )
        : button('Enable', 'EnableKey', 'The objects under this key can be read again.')}
      {button(
        'Delete',
        'ScheduleKeyDeletion',
        `The key stops working now, and is destroyed in ${DELETION_DAYS} days. Then all objects under it are permanently lost.`,
        true,
      )}
    </Group>
  );
}
