import { ActionIcon, Group } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { Download, File as FileIcon, Folder } from 'lucide-react';

import { hasCode } from '../api/call';
import type { Entry } from '../api/s3';
import { download } from '../objects/object-actions';
import { PAGE_ENTRIES, Path, ShowMore, useEntries } from '../objects/object-browser';
import type { AddressWith } from '../objects/object-browser';
import { bytes, exactTime, time } from '../parts/format';
import { Empty, Loaded, Rows, Section } from '../parts/layout';
import type { Column } from '../parts/layout';
import { Name, PageLink, Problem } from '../parts/text';

interface ObjectsAtTimeProps {
  readonly bucket: string;
  readonly folder: string;
  readonly at: string | undefined;
  readonly addressWith: AddressWith;
}

export function ObjectsAtTime({ bucket, folder, at, addressWith }: ObjectsAtTimeProps) {
  const listing = { bucket, at, prefix: folder, hasFolders: true, hasVersions: false };
  const query = useEntries({ ...listing, limit: PAGE_ENTRIES });
  const save = useMutation({ mutationFn: (key: string) => download({ bucket, key, at }) });
  const nameOf = ({ kind, key }: Entry) => {
    const Icon = kind === 'folder' ? Folder : FileIcon;
    const name = <Name>{key.slice(folder.length) || '(the folder itself)'}</Name>;
    return (
      <Group gap="xs" wrap="nowrap">
        <Icon size={16} aria-hidden style={{ flex: 'none' }} />
        {kind === 'folder' ? <PageLink to={addressWith({ folder: key })}>{name}</PageLink> : name}
      </Group>
    );
  };
  const columns: Column<Entry>[] = [
    { title: 'Name', cell: nameOf },
    {
      title: 'Size',
      kind: 'detail',
      cell: ({ kind, sizeBytes }) => kind === 'object' && bytes(sizeBytes),
    },
    { title: 'Modified', kind: 'detail', cell: ({ modifiedMs }) => time(modifiedMs) },
    {
      title: 'Actions',
      kind: 'controls',
      cell: ({ kind, key }) =>
        kind === 'object' && (
          <ActionIcon
            variant="default"
            display="flex"
            aria-label={`Download ${key}`}
            onClick={() => save.mutate(key)}
          >
            <Download size={16} aria-hidden />
          </ActionIcon>
        ),
    },
  ];
  // AccessDenied is normal for an operator who views a tenant's bucket.
  if (hasCode(query.error, /^AccessDenied$/))
    return (
      <Section title="Objects">
        <Empty>You may not list the objects of this bucket. A rewind does not need that.</Empty>
      </Section>
    );
  const about = at === undefined ? 'As they are now.' : `As at ${exactTime(Date.parse(at))}.`;
  return (
    <Section title="Objects" about={about}>
      <Path bucket={bucket} folder={folder} addressWith={addressWith} />
      {save.error !== null && <Problem error={save.error} />}
      <Loaded query={query}>
        {(entries) => (
          <Rows
            rows={entries}
            columns={columns}
            empty={query.hasNextPage ? 'Nothing so far.' : 'Nothing is here at this time.'}
          />
        )}
      </Loaded>
      <ShowMore query={query} />
    </Section>
  );
}
