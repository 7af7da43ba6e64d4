import { Button, Drawer, Group, Stack, Text } from '@mantine/core';
import { useMutation, useQuery } from '@tanstack/react-query';

import { parseXml } from '../api/call';
import { headersOf, listPage, readSetting, writeSetting } from '../api/s3';
import type { Address, Entry } from '../api/s3';
import { useIsOperator } from '../api/session';
import { elementsAt, serialize, textAt, xml } from '../api/xml';
import { LOCK_MODES } from '../buckets/protection-settings';
import { useSetting } from '../buckets/use-setting';
import { addressOf } from '../parts/address';
import { DialogButton } from '../parts/dialog';
import { bytes, time } from '../parts/format';
import { Empty, Facts, Loaded, Rows, Section } from '../parts/layout';
import { Name, PageLink, Problem } from '../parts/text';
import { download, ObjectActions, shareDialog, VersionActions } from './object-actions';
import { Preview } from './preview';
import { Shards } from './shards';

const VERSIONS_SHOWN_MAX = 20;
const USER_METADATA = 'x-amz-meta-';

export type ObjectAddress = Address & { readonly key: string };

interface DetailsProps {
  readonly address: ObjectAddress;
  readonly folder: string;
  readonly onClose: () => void;
}

export function ObjectDetails({
  address,
  ...rest
}: Omit<DetailsProps, 'address'> & { readonly address: ObjectAddress | null }) {
  return (
    <Drawer
      opened={address !== null}
      onClose={rest.onClose}
      position="right"
      size="xl"
      title={
        <b>
          <Name>{address?.key ?? ''}</Name>
        </b>
      }
    >
      {address !== null && <Details address={address} {...rest} />}
    </Drawer>
  );
}

function Details({ address, folder, onClose }: DetailsProps) {
  const { bucket, key, versionId } = address;
  const isOperator = useIsOperator();
  const saving = useMutation({ mutationFn: () => download(address) });
  const query = useQuery({
    queryKey: ['head', address],
    queryFn: () => headersOf(address),
  });
  return (
    <Stack>
      <Loaded query={query}>
        {(headers) => {
          const entry = entryOf(key, headers);
          const metadata = Object.entries(headers).filter(([name]) =>
            name.startsWith(USER_METADATA),
          );
          return (
            <>
              <Group gap="xs">
                <Button size="xs" onClick={() => saving.mutate()}>
                  Download
                </Button>
                <DialogButton dialog={shareDialog(address)} />
                {versionId === undefined && (
                  <ObjectActions
                    bucket={bucket}
                    folder={folder}
                    entries={[entry]}
                    onDone={onClose}
                  />
                )}
              </Group>
              {saving.error !== null && <Problem error={saving.error} />}
              <Preview address={address} entry={entry} type={headers['content-type'] ?? ''} />
              <Facts
                facts={[
                  ['Size', bytes(entry.sizeBytes)],
                  ['Modified', time(entry.modifiedMs)],
                  ['Type', <Name>{headers['content-type'] ?? ''}</Name>],
                  ['Storage class', entry.storageClass],
                  ['Encryption', headers['x-amz-server-side-encryption'] ?? 'none'],
                  ['ETag', entry.etag],
                  ...metadata.map(
                    ([name, value]) =>
                      [
                        <Name>{name.slice(USER_METADATA.length)}</Name>,
                        <Name>{value}</Name>,
                      ] as const,
                  ),
                ]}
              />
              {isOperator && <Shards address={address} sizeBytes={entry.sizeBytes} />}
              <Tags address={address} />
              <Locks address={address} headers={headers} />
            </>
          );
        }}
      </Loaded>
      <Versions address={address} folder={folder} />
    </Stack>
  );
}

function entryOf(key: string, headers: Record<string, string>): Entry {
  return {
    kind: 'object',
    key,
    isLatest: true,
    sizeBytes: Number(headers['content-length']),
    modifiedMs: Date.parse(headers['last-modified'] ?? ''),
    etag: headers['etag'] ?? '',
    storageClass: headers['x-amz-storage-class'] ?? 'STANDARD',
  };
}

function Tags({ address }: { readonly address: Address }) {
  /** Replaces the tag `name` with the given XML elements. With none, it removes the tag. */
  const replace = async (name: string, ...replacements: string[]): Promise<void> => {
    const present = elementsAt(
      parseXml((await readSetting(address, 'tagging')) ?? ''),
      'TagSet/Tag',
    );
    const others = present.filter((tag) => textAt(tag, 'Key') !== name).map(serialize);
    await writeSetting(
      address,
      'tagging',
      xml('Tagging', [xml('TagSet', [...others, ...replacements])]),
    );
  };
  const button = (
    <DialogButton
      dialog={{
        title: 'Add a tag',
        fields: { name: { label: 'Name' }, value: { label: 'Value', isOptional: true } },
        action: 'Add',
        run: ({ name, value }) =>
          replace(name, xml('Tag', [xml('Key', name), xml('Value', value) || '<Value/>'])),
      }}
    />
  );
  const remove = (name: string) => (
    <DialogButton
      dialog={{
        title: 'Remove the tag',
        text: <Name>{name}</Name>,
        action: 'Remove',
        isDangerous: true,
        run: () => replace(name),
      }}
    >
      Remove
    </DialogButton>
  );
  return (
    <Section title="Tags" actions={button}>
      <Loaded query={useSetting(address, 'tagging')}>
        {(root) => (
          <Rows
            rows={elementsAt(root, 'TagSet/Tag')}
            empty="It has none. Policies and lifecycle rules can choose objects by their tags."
            columns={[
              { title: 'Name', cell: (tag) => <Name>{textAt(tag, 'Key')}</Name> },
              { title: 'Value', cell: (tag) => <Name>{textAt(tag, 'Value')}</Name> },
              { title: 'Actions', kind: 'controls', cell: (tag) => remove(textAt(tag, 'Key')) },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

function Locks({
  address,
  headers,
}: {
  readonly address: Address;
  readonly headers: Record<string, string>;
}) {
  const { 'x-amz-object-lock-mode': mode, 'x-amz-object-lock-retain-until-date': until = '' } =
    headers;
  const isHeld = headers['x-amz-object-lock-legal-hold'] === 'ON';
  const hasEventHold = headers['x-amz-object-lock-event-hold'] === 'ON';
  // Lock the displayed version, even if a newer one has been written since.
  const version = { ...address, versionId: headers['x-amz-version-id'] };
  if (useSetting({ bucket: address.bucket }, 'object-lock').data === null) return null;
  const buttons = (
    <>
      <DialogButton
        dialog={{
          title: 'Set the retention',
          text: 'The version cannot be deleted until then. You can extend the time later, but not shorten it.',
          fields: {
            mode: { label: 'Mode', choices: LOCK_MODES, initial: mode },
            until: { label: 'Until', type: 'datetime-local' },
          },
          action: 'Lock',
          run: async (values) =>
            writeSetting(
              version,
              'retention',
              xml('Retention', [
                xml('Mode', values.mode),
                xml('RetainUntilDate', new Date(values.until).toISOString()),
              ]),
            ),
        }}
      />
      {hasEventHold && <ReleaseButton version={version} untilMs={Date.parse(until)} />}
      <DialogButton
        dialog={{
          title: isHeld ? 'Lift the legal hold' : 'Place a legal hold',
          text: 'A version under a legal hold cannot be deleted.',
          action: isHeld ? 'Lift' : 'Place',
          run: () =>
            writeSetting(
              version,
              'legal-hold',
              xml('LegalHold', [xml('Status', isHeld ? 'OFF' : 'ON')]),
            ),
        }}
      />
    </>
  );
  return (
    <Section title="Locks" actions={buttons}>
      <Facts
        facts={[
          [
            'Retention',
            mode === undefined ? 'none' : `${mode.toLowerCase()} until ${time(Date.parse(until))}`,
          ],
          ['Event hold', hasEventHold ? 'on; the date moves until it is released' : 'off'],
          ['Legal hold', isHeld ? 'on' : 'off'],
        ]}
      />
    </Section>
  );
}

function ReleaseButton({
  version,
  untilMs,
}: {
  readonly version: Parameters<typeof writeSetting>[0];
  readonly untilMs: number;
}) {
  return (
    <DialogButton
      dialog={{
        title: 'Release the event hold',
        text: `The version can then be deleted from ${time(untilMs)} on.`,
        action: 'Release',
        run: () => writeSetting(version, 'retention', xml('Retention', [xml('EventHold', 'OFF')])),
      }}
    />
  );
}

function Versions({
  address: { bucket, key },
  folder,
}: {
  readonly address: ObjectAddress;
  readonly folder: string;
}) {
  const listing = {
    bucket,
    prefix: key,
    hasFolders: false,
    hasVersions: true,
    limit: VERSIONS_SHOWN_MAX,
  };
  const query = useQuery({
    queryKey: ['objects', 'versions', listing],
    queryFn: () => listPage(listing, {}),
  });
  const path = `/buckets/${bucket}`;
  return (
    <Section title="Versions">
      <Loaded query={query}>
        {({ entries }) => {
          const own = entries.filter((entry) => entry.key === key);
          return (
            <>
              <Rows
                rows={own}
                empty="The object has no version."
                columns={[
                  {
                    title: 'Written',
                    cell: ({ kind, versionId, modifiedMs }) =>
                      kind === 'marker' ? (
                        time(modifiedMs)
                      ) : (
                        <PageLink to={addressOf(path, { folder, key, versionId })}>
                          {time(modifiedMs)}
                        </PageLink>
                      ),
                  },
                  {
                    title: 'Content',
                    cell: ({ kind, sizeBytes, isLatest }) => (
                      <Text size="sm">
                        {kind === 'marker' ? 'deleted' : bytes(sizeBytes)}
                        {isLatest && ', current'}
                      </Text>
                    ),
                  },
                  {
                    title: 'Actions',
                    kind: 'controls',
                    cell: (entry) => <VersionActions bucket={bucket} entry={entry} />,
                  },
                ]}
              />
              {own.length === VERSIONS_SHOWN_MAX && (
                <Empty>
                  <PageLink
                    to={addressOf(path, {
                      folder,
                      search: key.slice(folder.length),
                      versions: 'on',
                    })}
                  >
                    Show all versions
                  </PageLink>
                </Empty>
              )}
            </>
          );
        }}
      </Loaded>
    </Section>
  );
}
