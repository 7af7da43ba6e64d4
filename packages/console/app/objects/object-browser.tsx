import {
  Breadcrumbs,
  Button,
  Checkbox,
  FileButton,
  Group,
  Paper,
  Stack,
  Switch,
  Text,
  TextInput,
} from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useInfiniteQuery } from '@tanstack/react-query';
import { File as FileIcon, FileX, Folder, Search, Upload } from 'lucide-react';
import { useState } from 'react';
import { useLocation } from 'wouter';

import { listPage } from '../api/s3';
import type { Entry, Listing } from '../api/s3';
import { addressOf, useParameters } from '../parts/address';
import { bytes, time } from '../parts/format';
import { Loaded, Rows } from '../parts/layout';
import type { Column } from '../parts/layout';
import { Name, PageLink } from '../parts/text';
import { ObjectActions, VersionActions } from './object-actions';
import { ObjectDetails } from './object-details';
import { droppedFiles, uploadFiles } from './transfers';

export const PAGE_ENTRIES = 100;
const SEARCH_AFTER_MS = 200;
const ICONS = { folder: Folder, object: FileIcon, marker: FileX };

/** Returns the current view's URL with some query parameters changed. */
export type AddressWith = (changes: Record<string, string | undefined>) => string;

export function ObjectBrowser({ bucket }: { readonly bucket: string }) {
  const parameters = useParameters();
  const [, navigate] = useLocation();
  const [folder = '', search = '', versions = '', key = '', versionId = ''] = [
    'folder',
    'search',
    'versions',
    'key',
    'versionId',
  ].map((name) => parameters.get(name) ?? '');
  const addressWith: AddressWith = (changes) =>
    addressOf(`/buckets/${bucket}`, { folder, search, versions, ...changes });
  const [prefix] = useDebouncedValue(folder + search, SEARCH_AFTER_MS);
  const listing = {
    bucket,
    prefix: search === '' ? folder : prefix,
    hasFolders: true,
    hasVersions: versions !== '',
    limit: PAGE_ENTRIES,
  };
  const [isDragging, setDragging] = useState(false);
  const pick = (files: File[]): void =>
    uploadFiles(
      bucket,
      folder,
      files.map((file) => [file.webkitRelativePath || file.name, file]),
    );
  return (
    <Paper
      withBorder
      p="md"
      mih={320}
      className="drop"
      data-active={isDragging}
      onDragOver={(event) => {
        event.preventDefault();
        setDragging(true);
      }}
      onDragLeave={() => setDragging(false)}
      onDrop={(event) => {
        event.preventDefault();
        setDragging(false);
        void droppedFiles(event.dataTransfer).then((files) => uploadFiles(bucket, folder, files));
      }}
    >
      <Stack gap="sm">
        <Group justify="space-between">
          <Path bucket={bucket} folder={folder} addressWith={addressWith} />
          <Group gap="xs">
            <FileButton
              multiple
              onChange={pick}
              inputProps={{
                ...{ webkitdirectory: '' },
                'aria-label': 'Folder to upload',
                onClick: forget,
              }}
            >
              {(props) => (
                <Button variant="default" {...props}>
                  Upload a folder
                </Button>
              )}
            </FileButton>
            <FileButton
              multiple
              onChange={pick}
              inputProps={{ 'aria-label': 'Files to upload', onClick: forget }}
            >
              {(props) => (
                <Button leftSection={<Upload size={16} aria-hidden />} {...props}>
                  Upload files
                </Button>
              )}
            </FileButton>
          </Group>
        </Group>
        <Group>
          <TextInput
            flex="1 1 200px"
            aria-label="Search by prefix"
            placeholder="Names that begin with…"
            leftSection={<Search size={16} aria-hidden />}
            value={search}
            onChange={(event) =>
              navigate(addressWith({ search: event.target.value }), { replace: true })
            }
          />
          <Switch
            label="Versions and deleted objects"
            checked={versions !== ''}
            onChange={() => navigate(addressWith({ versions: versions ? '' : 'on' }))}
          />
        </Group>
        <Entries
          key={JSON.stringify(listing)}
          listing={listing}
          folder={folder}
          addressWith={addressWith}
        />
      </Stack>
      <ObjectDetails
        address={key === '' ? null : { bucket, key, versionId: versionId || undefined }}
        folder={folder}
        onClose={() => navigate(addressWith({}))}
      />
    </Paper>
  );
}

/** Clears a file input, so that choosing the same file again still fires `change`. */
function forget({ currentTarget }: { readonly currentTarget: HTMLInputElement }): void {
  currentTarget.value = '';
}

export function Path({
  bucket,
  folder,
  addressWith,
}: {
  readonly bucket: string;
  readonly folder: string;
  readonly addressWith: AddressWith;
}) {
  const names = folder.split('/').slice(0, -1);
  const linkTo = (depth: number): string =>
    addressWith({
      folder: names
        .slice(0, depth)
        .map((name) => `${name}/`)
        .join(''),
      search: '',
    });
  return (
    <Breadcrumbs role="navigation" aria-label="Folder" style={{ flexWrap: 'wrap' }}>
      {[bucket, ...names].map((name, depth) => (
        <PageLink key={depth} to={linkTo(depth)}>
          <Name>{name || '(no name)'}</Name>
        </PageLink>
      ))}
    </Breadcrumbs>
  );
}

export function useEntries(listing: Listing) {
  return useInfiniteQuery({
    queryKey: ['objects', listing],
    queryFn: ({ pageParam }) => listPage(listing, pageParam),
    initialPageParam: {},
    getNextPageParam: ({ next }) => next,
    select: ({ pages }) => pages.flatMap(({ entries }) => entries),
  });
}

export function ShowMore({ query }: { readonly query: ReturnType<typeof useEntries> }) {
  if (!query.hasNextPage) return null;
  return (
    <Button
      variant="default"
      loading={query.isFetchingNextPage}
      onClick={() => void query.fetchNextPage()}
    >
      Show more
    </Button>
  );
}

function Entries({
  listing,
  folder,
  addressWith,
}: {
  readonly listing: Listing;
  readonly folder: string;
  readonly addressWith: AddressWith;
}) {
  const { bucket, hasVersions, prefix } = listing;
  const query = useEntries(listing);
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const selected = (query.data ?? []).filter(({ key }) => chosen.includes(key));
  const toggle = (key: string): void =>
    setChosen(chosen.includes(key) ? chosen.filter((each) => each !== key) : [...chosen, key]);
  const columns: Column<Entry>[] = [
    {
      title: 'Name',
      cell: (entry) => <EntryName entry={entry} folder={folder} addressWith={addressWith} />,
    },
    {
      title: 'Size',
      kind: 'detail',
      cell: ({ kind, sizeBytes }) => kind === 'object' && bytes(sizeBytes),
    },
    { title: 'Modified', kind: 'detail', cell: ({ modifiedMs }) => time(modifiedMs) },
  ];
  if (hasVersions)
    columns.push({
      title: 'Actions',
      kind: 'controls',
      cell: (entry) => <VersionActions bucket={bucket} entry={entry} />,
    });
  else
    columns.unshift({
      title: 'Selected',
      kind: 'controls',
      cell: ({ key }) => (
        <Checkbox
          aria-label={`Select ${key}`}
          checked={chosen.includes(key)}
          onChange={() => toggle(key)}
        />
      ),
    });
  const empty =
    prefix === folder
      ? 'Nothing is here yet. Drop files or folders on this box.'
      : 'No name in this folder begins like that. Capitals matter.';
  return (
    <Loaded query={query}>
      {(entries) => (
        <>
          {selected.length > 0 && (
            <Group>
              <Text size="sm" fw={600}>
                {selected.length} selected
              </Text>
              <ObjectActions
                bucket={bucket}
                folder={folder}
                entries={selected}
                onDone={() => setChosen([])}
              />
            </Group>
          )}
          <Rows rows={entries} columns={columns} empty={empty} />
          <ShowMore query={query} />
        </>
      )}
    </Loaded>
  );
}

function EntryName({
  entry,
  folder,
  addressWith,
}: {
  readonly entry: Entry;
  readonly folder: string;
  readonly addressWith: AddressWith;
}) {
  const { kind, key, versionId, isLatest } = entry;
  const Icon = ICONS[kind];
  const name = <Name>{key.slice(folder.length) || '(the folder itself)'}</Name>;
  const to = addressWith(
    kind === 'folder'
      ? { folder: key, search: '' }
      : { key, versionId: isLatest ? undefined : versionId },
  );
  const note = kind === 'marker' ? 'deleted' : !isLatest && 'older version';
  return (
    <Group gap="xs" wrap="nowrap">
      <Icon size={16} aria-hidden style={{ flex: 'none' }} />
      {kind === 'marker' ? name : <PageLink to={to}>{name}</PageLink>}
      {note && (
        <Text size="xs" c="dimmed">
          {note}
        </Text>
      )}
    </Group>
  );
}
