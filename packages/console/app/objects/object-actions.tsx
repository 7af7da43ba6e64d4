import { Group, TextInput } from '@mantine/core';

import { callConsole, Refusal } from '../api/call';
import { copyObject, deleteObject, objectsOf } from '../api/s3';
import type { Address, Entry } from '../api/s3';
import { deleteVersion, makeCurrent, undelete } from '../api/versions';
import { DialogButton } from '../parts/dialog';
import type { DialogSpec, Work } from '../parts/dialog';
import { counted, time } from '../parts/format';
import { Name } from '../parts/text';

const CONCURRENCY = 4;
const NAMES_SHOWN_MAX = 5;

export async function download(address: Address & { readonly at?: string }): Promise<void> {
  // With the `download` attribute, an error response does not replace the page.
  const link = Object.assign(document.createElement('a'), { download: '' });
  link.href = await callConsole<string>('POST', 'download', address);
  link.click();
}

export function shareDialog(address: Address): DialogSpec<'seconds'> {
  const periods = Object.entries({ '1 hour': 3_600, '1 day': 86_400, '7 days': 604_800 });
  return {
    title: 'Share',
    text: 'The link is a presigned URL: anybody who has it can read the object for as long as you may. Only disabling your key revokes it.',
    fields: {
      seconds: {
        label: 'The link works for',
        choices: periods.map(([label, seconds]) => ({ label, value: `${seconds}` })),
      },
    },
    action: 'Create the link',
    run: async ({ seconds }) => {
      const { url, expiresMs } = await callConsole<{ url: string; expiresMs: number }>(
        'POST',
        'share',
        { ...address, seconds: Number(seconds) },
      );
      return (
        <TextInput
          label="Link"
          description={`It works until ${time(expiresMs)}.`}
          value={url}
          readOnly
          autoFocus
          onFocus={(event) => event.target.select()}
        />
      );
    },
  };
}

/** Runs `work` for each object of the entries, a few at a time. It stops at the first error. */
async function forEachObject(
  bucket: string,
  entries: readonly Entry[],
  { signal, report }: Work,
  work: (object: Entry) => Promise<unknown>,
) {
  let count = 0;
  for (const entry of entries) {
    const objects = objectsOf(bucket, entry);
    const consume = async (): Promise<void> => {
      for await (const object of objects) {
        signal.throwIfAborted();
        await work(object).catch((error: unknown) => {
          if (!(error instanceof Refusal)) throw error;
          throw new Refusal(
            error.code,
            `Stopped at ${object.key}, after ${counted(count, 'object')}: ${error.message}`,
          );
        });
        count += 1;
        report(`${counted(count, 'object')} done`);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, consume));
  }
}

interface ActionsProps {
  readonly bucket: string;
  /** The entries' parent folder. Copies keep their names relative to it. */
  readonly folder: string;
  readonly entries: readonly Entry[];
  readonly onDone: () => void;
}

/** Copy, Move and Delete buttons for the selected objects and folders. */
export function ObjectActions(props: ActionsProps) {
  const { bucket, entries, onDone } = props;
  const names = entries.slice(0, NAMES_SHOWN_MAX).map(({ key, kind }) => (
    <li key={key}>
      <Name>{key}</Name>
      {kind === 'folder' && ' with all that is in it'}
    </li>
  ));
  return (
    <Group gap="xs">
      <DialogButton dialog={copyDialog('Copy', props)} />
      <DialogButton dialog={copyDialog('Move', props)} />
      <DialogButton
        dialog={{
          title: 'Delete',
          text: (
            <>
              Unless the bucket keeps older versions, this cannot be undone.
              <ul>
                {names}
                {entries.length > NAMES_SHOWN_MAX && (
                  <li>and {entries.length - NAMES_SHOWN_MAX} more</li>
                )}
              </ul>
            </>
          ),
          action: 'Delete',
          isDangerous: true,
          run: (_values, work) =>
            forEachObject(bucket, entries, work, (object) => deleteObject(bucket, object)).then(
              onDone,
            ),
        }}
      />
    </Group>
  );
}

function copyDialog(
  verb: 'Copy' | 'Move',
  { bucket, folder, entries, onDone }: ActionsProps,
): DialogSpec<'to' | 'path' | 'replace'> {
  const only = entries.length === 1 ? entries[0] : undefined;
  const from = only?.key ?? folder;
  const isFolder = only?.kind !== 'object';
  return {
    title: verb,
    text: 'Metadata, tags, the storage class and a KMS key are copied. ACLs and locks are not. Objects above 5 GiB need an S3 client.',
    fields: {
      to: { label: 'To the bucket', initial: bucket },
      path: {
        label: isFolder ? 'To the folder' : 'To the key',
        initial: from,
        isOptional: isFolder,
      },
      replace: { label: 'Replace objects that exist there', type: 'checkbox' },
    },
    action: verb,
    run: async ({ to, path, replace }, work) => {
      const start = isFolder && path !== '' && !path.endsWith('/') ? `${path}/` : path;
      const keyOf = ({ key }: Entry): string => start + key.slice(from.length);
      // With an overlap, a copy could overwrite a source not yet copied, or be copied again.
      const requireNoOverlap = (source: Entry): void => {
        const key = keyOf(source);
        const isSource = (entry: Entry): boolean =>
          entry.kind === 'folder' ? key.startsWith(entry.key) : key === entry.key;
        if (to !== bucket || !entries.some(isSource)) return;
        throw new Refusal(
          'Overlap',
          'The destination overlaps with the source.',
          'Choose another key, folder or bucket.',
        );
      };
      entries.forEach(requireNoOverlap);
      await forEachObject(bucket, entries, work, async (object) => {
        requireNoOverlap(object);
        // A folder marker that maps to the bucket root is not copied, nor deleted if non-empty.
        if (keyOf(object) !== '')
          await copyObject(bucket, object, { bucket: to, key: keyOf(object) }, replace !== '');
        else if (object.sizeBytes > 0) return;
        if (verb === 'Move') await deleteObject(bucket, object);
      });
      onDone();
    },
  };
}

/** The action buttons for one object version or delete marker. */
export function VersionActions({
  bucket,
  entry,
}: {
  readonly bucket: string;
  readonly entry: Entry;
}) {
  const { kind, key, isLatest } = entry;
  const name = <Name>{key}</Name>;
  if (kind === 'folder') return null;
  if (kind === 'marker' && isLatest)
    return (
      <DialogButton
        dialog={{
          title: 'Undelete',
          text: <>The last version of {name} becomes current again.</>,
          action: 'Undelete',
          run: () => undelete(bucket, key),
        }}
      />
    );
  return (
    <Group gap="xs" wrap="nowrap" justify="end">
      {kind === 'object' && !isLatest && (
        <DialogButton
          dialog={{
            title: 'Make current',
            text: (
              <>A copy of this version becomes the current version of {name}. Nothing is lost.</>
            ),
            action: 'Make current',
            run: () => makeCurrent(bucket, entry),
          }}
        />
      )}
      <DialogButton
        dialog={{
          title: 'Delete this version permanently',
          text: <>Only a recovery window, if the bucket has one, keeps this version of {name}.</>,
          action: 'Delete permanently',
          isDangerous: true,
          run: () => deleteVersion(bucket, entry),
        }}
      >
        Delete
      </DialogButton>
    </Group>
  );
}
