import { Group, Text } from '@mantine/core';
import { useEffect } from 'react';
import { useLocation } from 'wouter';

import { admin, useAdmin } from '../api/admin';
import { DialogButton, useOpenDialog } from '../parts/dialog';
import type { DialogSpec } from '../parts/dialog';
import { bytes, counted, time } from '../parts/format';
import { Loaded, PagedRows, Section } from '../parts/layout';
import { Name, Problem, State } from '../parts/text';

export function RecoveryWindow({ bucket }: { readonly bucket: string }) {
  const query = useAdmin('ListRecoveryWindows', {});
  const { defaultDays = 0, buckets = [] } = query.data ?? {};
  const own = buckets.find((each) => each.bucket === bucket && each.deletedMs === null);
  const { days = defaultDays, isDefault = true, kept } = own ?? {};
  const pending = own?.pending ?? (isDefault ? query.data?.defaultPending : null);
  const change = async (wanted: number | null) => {
    const set = (yes: boolean) => admin('SetRecoveryWindow', { bucket, days: wanted, yes });
    const after = wanted ?? defaultDays;
    if (after >= days) return set(false);
    const dialog = {
      title: 'Shorten the recovery window',
      text: `The window goes from ${days} to ${counted(after, 'day')}. This takes effect in ${counted(days, 'day')}, and can be cancelled until then. Older removed versions are then destroyed.`,
      action: 'Shorten',
      isDangerous: true,
      run: () => set(true),
    };
    return <NextDialog dialog={dialog} />;
  };
  const cancel = () =>
    own?.pending
      ? admin('CancelRecoveryWindowChanges', { bucket })
      : admin('SetDefaultRecoveryWindow', { days: defaultDays });
  const button = query.isSuccess && (
    <DialogButton
      dialog={{
        title: 'Set the window',
        text: 'For so many days, a rewind can bring back what was permanently deleted, even the bucket. What the window keeps counts against quotas.',
        fields: {
          days: {
            label: 'Days',
            type: 'number',
            about: `0 turns it off. Leave it empty for the default: ${counted(defaultDays, 'day')}.`,
            initial: isDefault ? '' : `${days}`,
            isOptional: true,
          },
        },
        action: 'Save',
        run: (values) => change(values.days === '' ? null : Number(values.days)),
      }}
    />
  );
  return (
    <Section title="Recovery window" about="Keeps what is permanently deleted." actions={button}>
      <Loaded query={query}>
        {() => (
          <Group gap="sm">
            <State tone={days === 0 ? 'muted' : 'good'}>
              {days === 0 ? 'Off' : counted(days, 'day')}
              {isDefault && ', by default'}
            </State>
            {pending && <PendingChange {...pending} cancel={cancel} />}
            {kept !== undefined && kept.versions > 0 && (
              <Text size="sm">
                It keeps {bytes(kept.bytes)} in {counted(kept.versions, 'version')}.
              </Text>
            )}
          </Group>
        )}
      </Loaded>
    </Section>
  );
}

interface PendingChangeProps {
  readonly days: number;
  readonly dueMs: number;
  readonly cancel: () => Promise<unknown>;
}

function PendingChange({ days, dueMs, cancel }: PendingChangeProps) {
  const text = 'This cancels the pending change.';
  return (
    <>
      <State tone="warn">
        {days === 0 ? 'Off' : counted(days, 'day')} from {time(dueMs)}
      </State>
      <DialogButton dialog={{ title: 'Keep the window', text, action: 'Keep', run: cancel }} />
    </>
  );
}

/** Replaces the open dialog with a follow-up dialog. */
function NextDialog({ dialog }: { readonly dialog: DialogSpec }) {
  const openDialog = useOpenDialog();
  useEffect(() => openDialog(dialog), [openDialog, dialog]);
  return null;
}

/** Lists the deleted buckets that a recovery window still retains, if there are any. */
export function DeletedBuckets() {
  const [, navigate] = useLocation();
  const { data, error } = useAdmin('ListRecoveryWindows', {});
  const deleted = data?.buckets.filter(({ deletedMs }) => deletedMs !== null) ?? [];
  if (error !== null) return <Problem error={error} />;
  if (deleted.length === 0) return null;
  const undelete = (bucket: string, id: string): DialogSpec<'name'> => ({
    title: 'Undelete',
    text: 'The bucket comes back empty, and a rewind then fills it. Check its settings: whoever deleted it may have changed them.',
    fields: { name: { label: 'Name', about: 'Change it if it is taken.', initial: bucket } },
    action: 'Undelete',
    run: async ({ name }) => {
      await admin('UndeleteBucket', { bucket, id, as: name });
      navigate(`/buckets/${name}/history`);
    },
  });
  return (
    <Section title="Deleted buckets" about="Of all accounts, until their recovery windows end.">
      <PagedRows
        rows={deleted}
        empty={null}
        columns={[
          { title: 'Name', cell: ({ bucket }) => <Name>{bucket}</Name> },
          { title: 'Account', kind: 'detail', cell: ({ accountId }) => accountId },
          { title: 'Size', kind: 'detail', cell: ({ kept }) => bytes(kept.bytes) },
          { title: 'Deleted', cell: ({ deletedMs }) => time(deletedMs ?? NaN) },
          { title: 'Kept until', kind: 'detail', cell: ({ untilMs }) => time(untilMs ?? NaN) },
          {
            title: 'Actions',
            kind: 'controls',
            cell: ({ bucket, id }) => <DialogButton dialog={undelete(bucket, id)} />,
          },
        ]}
      />
    </Section>
  );
}
