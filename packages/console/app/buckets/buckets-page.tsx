import { Paper, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Plus, Search } from 'lucide-react';
import { useState } from 'react';
import { useLocation } from 'wouter';

import { listBuckets, s3 } from '../api/s3';
import { useIsOperator } from '../api/session';
import { DeletedBuckets } from '../history/recovery-window';
import { DialogButton } from '../parts/dialog';
import { time } from '../parts/format';
import { Empty, Loaded, Page, Rows } from '../parts/layout';
import { PageLink } from '../parts/text';
import { setVersioning } from './protection-settings';

const SHOWN_MAX = 200;

export function BucketsPage() {
  const [, navigate] = useLocation();
  const isOperator = useIsOperator();
  const [part, setPart] = useState('');
  const query = useQuery({ queryKey: ['buckets'], queryFn: listBuckets });
  const actions = (
    <>
      <DialogButton
        dialog={{
          title: 'Open a bucket by its name',
          text: 'The list has only the buckets of your account, and only if you may list them.',
          fields: { name: { label: 'Name' } },
          action: 'Open',
          run: ({ name }) => {
            navigate(`/buckets/${encodeURIComponent(name)}`);
            return Promise.resolve();
          },
        }}
      >
        Open by name
      </DialogButton>
      <DialogButton
        isPrimary
        icon={<Plus size={16} aria-hidden />}
        dialog={{
          title: 'Create a bucket',
          fields: {
            name: { label: 'Name', about: '3 to 63 small letters, digits, dots or hyphens' },
            versioning: {
              label: 'Keep older versions',
              type: 'checkbox',
              about: 'You can then undo an overwrite or a deletion.',
            },
            lock: {
              label: 'Allow Object Lock',
              type: 'checkbox',
              about: 'Versions can then be locked. This keeps older versions too, permanently.',
            },
          },
          action: 'Create',
          run: async ({ name: bucket, versioning, lock }) => {
            await s3(
              'PUT',
              { bucket },
              {},
              { headers: lock ? { 'x-amz-bucket-object-lock-enabled': 'true' } : {} },
            );
            if (versioning && !lock) await setVersioning(bucket, 'Enabled');
            navigate(`/buckets/${bucket}`);
          },
        }}
      />
    </>
  );
  return (
    <Page title="Buckets" actions={actions}>
      <Loaded query={query}>
        {(buckets) => {
          const found = buckets.filter(({ name }) => name.includes(part));
          return (
            <Paper withBorder p="md">
              {buckets.length > 0 && (
                <TextInput
                  aria-label="Filter by name"
                  placeholder="Filter by name"
                  leftSection={<Search size={16} aria-hidden />}
                  value={part}
                  onChange={(event) => setPart(event.target.value)}
                  mb="sm"
                />
              )}
              <Rows
                rows={found.slice(0, SHOWN_MAX)}
                empty={
                  buckets.length === 0
                    ? 'This account has no bucket yet. Create one, and then drop files on it.'
                    : 'No bucket has this in its name.'
                }
                columns={[
                  {
                    title: 'Name',
                    cell: ({ name }) => <PageLink to={`/buckets/${name}`}>{name}</PageLink>,
                  },
                  { title: 'Created', kind: 'detail', cell: ({ createdMs }) => time(createdMs) },
                ]}
              />
              {found.length > SHOWN_MAX && (
                <Empty>{found.length - SHOWN_MAX} more. Type a part of a name to find one.</Empty>
              )}
            </Paper>
          );
        }}
      </Loaded>
      <Empty>
        The list has only the buckets of this account. For a bucket of another account, use “Open by
        name”.
      </Empty>
      {isOperator && <DeletedBuckets />}
    </Page>
  );
}
