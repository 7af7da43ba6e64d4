/** The console's upload queue. Uploads continue while the user navigates to other views. */
import { Button, Group, Paper, Progress, Stack, Text } from '@mantine/core';
import { useWindowEvent } from '@mantine/hooks';
import { useQueryClient } from '@tanstack/react-query';
import { useEffect, useSyncExternalStore } from 'react';

import { hasCode } from '../api/call';
import { upload } from '../api/upload';
import { DialogButton } from '../parts/dialog';
import { bytes, counted, sum } from '../parts/format';
import { Name } from '../parts/text';

const CONCURRENCY = 3;
const SHOWN_MAX = 5;
const DRAW_MS = 100;

interface Transfer {
  readonly bucket: string;
  readonly key: string;
  readonly file: File;
  state: 'waiting' | 'running' | 'done' | 'exists' | 'failed';
  mayReplace: boolean;
  sentBytes: number;
  error?: string;
  abort?: AbortController;
}

let transfers: Transfer[] = [];
let drawn: readonly Transfer[] = [];
let redraw: (() => void) | undefined;
let isDrawing = false;

function changed(): void {
  if (isDrawing) return;
  isDrawing = true;
  setTimeout(() => {
    [isDrawing, drawn] = [false, [...transfers]];
    redraw?.();
  }, DRAW_MS);
}

function subscribe(listener: () => void): () => void {
  redraw = listener;
  return () => (redraw = undefined);
}

function startNext(): void {
  changed();
  const free = CONCURRENCY - transfers.filter(({ state }) => state === 'running').length;
  for (const transfer of transfers.filter(({ state }) => state === 'waiting').slice(0, free)) {
    const { bucket, key, file, mayReplace } = transfer;
    [transfer.state, transfer.abort] = ['running', new AbortController()];
    const onProgress = (sentBytes: number): void => {
      transfer.sentBytes = sentBytes;
      changed();
    };
    void upload({
      address: { bucket, key },
      file,
      mayReplace,
      signal: transfer.abort.signal,
      onProgress,
    })
      .then(
        () => (transfer.state = 'done'),
        (error: unknown) => {
          transfer.state = hasCode(error, /^PreconditionFailed$/) ? 'exists' : 'failed';
          transfer.error =
            transfer.state === 'exists' ? 'It exists already.' : (error as Error).message;
        },
      )
      .then(startNext);
  }
}

/** Queues files for upload under `folder`. Overwriting an object needs confirmation. */
export function uploadFiles(
  bucket: string,
  folder: string,
  files: readonly (readonly [path: string, file: File])[],
): void {
  const added = files.map(([path, file]): Transfer => ({
    bucket,
    key: folder + path,
    file,
    state: 'waiting',
    mayReplace: false,
    sentBytes: 0,
  }));
  transfers = [...transfers.filter(({ state }) => state !== 'done'), ...added];
  startNext();
}

/** Returns dragged-and-dropped files with their paths, descending into folders. */
export async function droppedFiles({ items }: DataTransfer): Promise<(readonly [string, File])[]> {
  const found: (readonly [string, File])[] = [];
  const visit = async (entry: FileSystemEntry): Promise<void> => {
    if (entry.isFile) {
      found.push([
        entry.fullPath.slice(1),
        await new Promise((...settle) => (entry as FileSystemFileEntry).file(...settle)),
      ]);
      return;
    }
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    for (;;) {
      const some = await new Promise<FileSystemEntry[]>((...settle) =>
        reader.readEntries(...settle),
      );
      if (some.length === 0) return;
      for (const child of some) await visit(child);
    }
  };
  // Copy `items` first: the browser clears the list at the first `await`.
  for (const each of Array.from(items, (item) => item.webkitGetAsEntry() ?? item.getAsFile())) {
    if (each instanceof File) found.push([each.name, each]);
    else if (each !== null) await visit(each);
  }
  return found;
}

function again(some: readonly Transfer[], mayReplace: boolean): void {
  for (const transfer of some)
    Object.assign(transfer, {
      state: 'waiting',
      sentBytes: 0,
      mayReplace: mayReplace || transfer.mayReplace,
    });
  startNext();
}

function clear(): void {
  for (const { abort } of transfers.splice(0)) abort?.abort();
  changed();
}

export function Transfers() {
  const all = useSyncExternalStore(subscribe, () => drawn);
  const client = useQueryClient();
  const inState = (...states: Transfer['state'][]): Transfer[] =>
    all.filter(({ state }) => states.includes(state));
  const [open, existing, failed, done] = [
    inState('waiting', 'running'),
    inState('exists'),
    inState('failed'),
    inState('done'),
  ];
  const isBusy = open.length > 0;
  useEffect(
    () => void (isBusy || client.invalidateQueries({ queryKey: ['objects'] })),
    [isBusy, done.length > 0, all.length, client],
  );
  useWindowEvent('beforeunload', (event) => isBusy && event.preventDefault());
  if (all.length === 0) return null;
  const totalBytes = sum(all, ({ file }) => file.size);
  const sentBytes = sum(done, ({ file }) => file.size) + sum(open, (each) => each.sentBytes);
  return (
    <Paper
      component="section"
      aria-label="Uploads"
      withBorder
      shadow="lg"
      p="md"
      pos="fixed"
      right={16}
      bottom={16}
      w={380}
      maw="calc(100vw - 32px)"
      style={{ zIndex: 150 }}
    >
      <Stack gap="xs">
        <Text fw={600} role="status">
          {done.length} of {counted(all.length, 'file')} uploaded
        </Text>
        <Progress
          value={isBusy || done.length < all.length ? (100 * sentBytes) / (totalBytes || 1) : 100}
          aria-label="Progress of the uploads"
        />
        <Text size="xs" c="dimmed">
          {bytes(sentBytes)} of {bytes(totalBytes)}
        </Text>
        {[...failed, ...existing].slice(0, SHOWN_MAX).map(({ key, error = '' }, at) => (
          <Text key={at} size="xs" c="var(--bad)">
            <Name>{key}</Name>: <Name>{error}</Name>
          </Text>
        ))}
        <Group justify="end" gap="xs">
          {existing.length > 0 && (
            <DialogButton
              dialog={{
                title: `Replace ${counted(existing.length, 'object')}`,
                text: 'Unless the bucket keeps older versions, their present content is lost.',
                action: 'Replace',
                isDangerous: true,
                run: () => {
                  again(existing, true);
                  return Promise.resolve();
                },
              }}
            />
          )}
          {failed.length > 0 && (
            <Button variant="default" size="xs" onClick={() => again(failed, false)}>
              Try again
            </Button>
          )}
          <Button variant="default" size="xs" onClick={clear}>
            {isBusy ? 'Cancel' : 'Dismiss'}
          </Button>
        </Group>
      </Stack>
    </Paper>
  );
}
