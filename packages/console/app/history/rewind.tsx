import type { ResultOf } from '@azimuth/admin';
import { Button, Group, ScrollArea, Stack, Text } from '@mantine/core';
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect } from 'react';

import { admin } from '../api/admin';
import { DialogButton } from '../parts/dialog';
import { bytes, counted, exactTime, time } from '../parts/format';
import { Empty, Facts, Section } from '../parts/layout';
import { Name, Notice, Problem, State } from '../parts/text';

const POLL_MS = { running: 1_000, ended: 30_000 };
const STOPS = {
  cancelled: 'Cancelled',
  'window-removed': 'Stopped: the recovery window was removed',
};

type Job = NonNullable<ResultOf<'GetRewind'>>;
type Progress = Omit<ResultOf<'PreviewRewind'>, 'exactSinceMs' | 'retention'>;

interface RewindProps {
  readonly bucket: string;
  readonly folder: string;
  readonly at: string | undefined;
  readonly choose: (timeMs: number) => void;
}

export function Rewind({ bucket, folder, at, choose }: RewindProps) {
  const client = useQueryClient();
  const { data: job, error } = useQuery({
    queryKey: ['rewind', bucket],
    queryFn: () => admin('GetRewind', { bucket }),
    refetchInterval: ({ state }) => POLL_MS[state.data?.finishedMs === null ? 'running' : 'ended'],
  });
  const finishedMs = job?.finishedMs;
  useEffect(() => {
    if (finishedMs == null) return;
    for (const name of ['objects', 'period']) void client.invalidateQueries({ queryKey: [name] });
  }, [client, finishedMs]);
  return (
    <Stack miw={0}>
      {finishedMs !== null && (
        <Section title="Rewind" about="Makes the bucket look as it did. It destroys nothing.">
          {at === undefined ? (
            <Empty>Choose a time first.</Empty>
          ) : (
            <Preview key={`${at} ${folder}`} bucket={bucket} folder={folder} to={at} />
          )}
        </Section>
      )}
      {error !== null && <Problem error={error} />}
      {job != null && <Report job={job} choose={choose} />}
    </Stack>
  );
}

function Preview({ bucket, folder, to }: Record<'bucket' | 'folder' | 'to', string>) {
  // The preview scans every key, so it runs only on demand.
  const preview = useMutation({
    mutationFn: (prefix: string) => admin('PreviewRewind', { bucket, to, prefix }),
  });
  const { data } = preview;
  return (
    <>
      <Group gap="xs">
        {[...new Set(['', folder])].map((prefix) => (
          <Button
            key={prefix}
            variant="default"
            loading={preview.isPending && preview.variables === prefix}
            onClick={() => preview.mutate(prefix)}
          >
            Preview for {prefix === '' ? 'the bucket' : 'this folder'}
          </Button>
        ))}
      </Group>
      {preview.error !== null && <Problem error={preview.error} />}
      {data !== undefined && (
        <>
          <Text size="sm" role="status">
            A rewind of <Order bucket={bucket} progress={data} /> would do this:
          </Text>
          <Counts progress={data} />
          {data.exactSinceMs !== null && (
            <Notice tone="warn" title="The bucket has forgotten some versions.">
              <Text size="sm">
                They were permanently deleted up to {time(data.exactSinceMs)}. Their keys get an
                older version, or a delete marker.
              </Text>
            </Notice>
          )}
          {data.retention !== null && (
            <Notice tone="warn" title="Restored versions will be locked.">
              <Text size="sm">
                They get the default retention of the bucket, in the mode {data.retention.mode}.
                Check in its settings that nobody has made it longer.
              </Text>
            </Notice>
          )}
          {data.restore + data.remove === 0 ? (
            <Empty>It would change nothing.</Empty>
          ) : (
            <DialogButton
              isPrimary
              dialog={{
                title: 'Rewind',
                text: (
                  <>
                    This rewinds <Order bucket={bucket} progress={data} />. By the preview, it
                    restores {counted(data.restore, 'key')} and deletes{' '}
                    {counted(data.remove, 'key')}. Clients see that at once. Stop the cause of the
                    damage first. Another rewind can undo this one.
                  </>
                ),
                action: 'Rewind',
                isDangerous: true,
                run: () =>
                  admin('RewindBucket', { bucket, to, prefix: data.prefix }).then(preview.reset),
              }}
            />
          )}
        </>
      )}
    </>
  );
}

function Report({ job, choose }: { readonly job: Job; readonly choose: RewindProps['choose'] }) {
  const { bucket, startedMs, finishedMs, afterKey, isPaused, stopped } = job;
  const isRunning = finishedMs === null;
  const running = isPaused ? 'Paused' : 'Running';
  const ended = stopped === undefined ? 'Done' : STOPS[stopped];
  const button = isRunning ? (
    <DialogButton
      dialog={{
        title: 'Stop the rewind',
        text: 'The keys that were rewound stay so.',
        action: 'Stop',
        isDangerous: true,
        run: () => admin('CancelRewind', { bucket }),
      }}
    />
  ) : (
    <Button variant="default" size="xs" onClick={() => choose(startedMs - 1)}>
      Go to just before it
    </Button>
  );
  return (
    <Section title={isRunning ? 'This rewind' : 'The last rewind'} actions={button}>
      <div role="status">
        <State tone={isPaused || stopped !== undefined ? 'warn' : 'good'}>
          {isRunning ? running : ended}
        </State>
      </div>
      <Text size="sm">
        The rewind of <Order bucket={bucket} progress={job} /> began at {time(startedMs)}.{' '}
        {!isRunning && 'To undo it, rewind to just before it.'}
        {isRunning && afterKey !== null && (
          <>
            It has reached <Name>{afterKey}</Name>.
          </>
        )}
      </Text>
      <Counts progress={job} />
    </Section>
  );
}

function Order({ bucket, progress }: { readonly bucket: string; readonly progress: Progress }) {
  return (
    <>
      <b>
        <Name>{progress.prefix === '' ? bucket : `${bucket}/${progress.prefix}`}</Name>
      </b>{' '}
      to <b>{exactTime(progress.toMs)}</b>
    </>
  );
}

function Counts({ progress }: { readonly progress: Progress }) {
  const { restore, restoredBytes, remove, keep, gone, written, named } = progress;
  const keys = (count: number): string => counted(count, 'key');
  const unnamed = gone + written - named.length;
  return (
    <>
      <Facts
        facts={[
          ['Restored', `${keys(restore)}, ${bytes(restoredBytes)}`],
          ['Deleted', keys(remove)],
          ['Unchanged', keys(keep)],
          ['Cannot come back', keys(gone)],
          ...(written === 0 ? [] : [['Written meanwhile', keys(written)] as const]),
        ]}
      />
      {named.length > 0 && (
        <ScrollArea.Autosize mah={200} type="auto" viewportProps={{ tabIndex: 0 }}>
          {named.map(({ key, action }) => (
            <Text key={key} size="sm">
              <b>
                <Name>{key}</Name>
              </b>{' '}
              {action === 'gone'
                ? 'cannot come back, because its version is gone.'
                : 'keeps what was written meanwhile.'}
            </Text>
          ))}
        </ScrollArea.Autosize>
      )}
      {unnamed > 0 && <Empty>And {unnamed.toLocaleString()} more.</Empty>}
    </>
  );
}
