import type { InputOf, ResultOf, StepOf } from '@azimuth/admin';
import { Group, ScrollArea, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';

import { admin, stepsAndResult } from '../api/admin';
import { DialogButton } from '../parts/dialog';
import { bytes, counted, sum, time } from '../parts/format';
import { Empty, Loaded, Page, Rows, Section } from '../parts/layout';
import type { Column } from '../parts/layout';
import { Name, Notice, Sentence, State } from '../parts/text';

const POLL_MS = 2_000;
const SHOWN_NOTES_MAX = 200;

type Status = NonNullable<ResultOf<'GetImportStatus'>>;
type Note = StepOf<'PlanImport'>;

const SOURCE_FIELDS = {
  endpoint: { label: 'Endpoint', about: 'Such as https://minio.example.com:9000' },
  accessKey: { label: 'Access key' },
  secretKey: { label: 'Secret key', type: 'password' },
  region: { label: 'Region of the source', initial: 'us-east-1' },
  buckets: {
    label: 'Buckets',
    about: 'With commas. Leave it empty for all buckets, and for the users of a MinIO.',
    isOptional: true,
  },
} as const;

const COLUMNS: readonly Column<Status['buckets'][number]>[] = [
  { title: 'Bucket', cell: ({ name }) => <Name>{name}</Name> },
  {
    title: 'State',
    cell: ({ state, failure }) =>
      failure === null ? (
        <State tone={state === 'following' ? 'good' : 'muted'}>{state}</State>
      ) : (
        <State tone="warn">
          <Sentence>{failure}</Sentence>
        </State>
      ),
  },
  { title: 'Versions', cell: ({ versions }) => versions.toLocaleString() },
  { title: 'Size', cell: (bucket) => bytes(bucket.bytes), kind: 'detail' },
  { title: 'Complete as of', cell: (each) => time(each.completeAsOfMs ?? NaN), kind: 'detail' },
];

export function ImportPage() {
  const query = useQuery({
    queryKey: ['admin', 'GetImportStatus'],
    queryFn: () => admin('GetImportStatus', {}),
    refetchInterval: ({ state }) => state.data != null && POLL_MS,
  });
  return (
    <Page title="Import" actions={query.data == null ? <Begin /> : <End />}>
      <Loaded query={query}>
        {(status) =>
          status === null ? (
            <Empty>
              No import runs. An import copies buckets from MinIO or another S3 store, with all
              their versions, while clients write to it.
            </Empty>
          ) : (
            <Progress status={status} />
          )
        }
      </Loaded>
    </Page>
  );
}

function Progress({ status }: { readonly status: Status }) {
  const { endpoint, bytesPerSecond, buckets, notes, problems, hasMoreProblems } = status;
  const limit = bytesPerSecond === null ? '' : `, with at most ${bytes(bytesPerSecond)} a second`;
  return (
    <>
      {status.isPaused && <Notice tone="warn" title="The import is paused." />}
      <Section title="Buckets" about={`From ${endpoint}${limit}.`}>
        <Rows rows={buckets} columns={COLUMNS} empty="No bucket is being imported." />
      </Section>
      <Section title="What was not imported">
        <Notes notes={[...notes, ...problems]} hasMore={hasMoreProblems} />
      </Section>
    </>
  );
}

function sourceOf(values: Record<keyof typeof SOURCE_FIELDS, string>): InputOf<'PlanImport'> {
  return { ...values, buckets: values.buckets.split(/[\s,]+/).filter(Boolean) };
}

function Begin() {
  return (
    <Group gap="xs">
      <DialogButton
        dialog={{
          title: 'Plan',
          text: 'This lists the whole source, and changes nothing.',
          fields: SOURCE_FIELDS,
          action: 'Plan',
          run: async (values, { signal }) => {
            const plan = await stepsAndResult(
              'PlanImport',
              sourceOf(values),
              SHOWN_NOTES_MAX,
              signal,
            );
            const taken = plan.result.buckets.filter(({ isLeftOut }) => !isLeftOut);
            const versions = counted(
              sum(taken, (each) => each.versions),
              'version',
            );
            const amount = `${versions} and ${bytes(sum(taken, (each) => each.bytes))}`;
            const verdict = `An import would copy ${counted(taken.length, 'bucket')} with ${amount}.`;
            return <Outcome verdict={verdict} notes={plan.steps} hasMore={plan.hasMore} />;
          },
        }}
      />
      <DialogButton
        isPrimary
        dialog={{
          title: 'Start an import',
          text: 'The buckets must not exist here. The source is only read.',
          fields: {
            ...SOURCE_FIELDS,
            limit: { label: 'Limit in MiB a second', type: 'number', isOptional: true },
          },
          action: 'Start',
          run: async ({ limit, ...values }) => {
            const bytesPerSecond = Math.round(Number(limit) * 1024 ** 2) || null;
            const { notes } = await admin('StartImport', { ...sourceOf(values), bytesPerSecond });
            return notes.length > 0 && <Outcome verdict="The import runs." notes={notes} />;
          },
        }}
      />
    </Group>
  );
}

function End() {
  return (
    <Group gap="xs">
      <DialogButton
        dialog={{
          title: 'Verify',
          text: 'This compares each version on both sides. It goes on when you close this.',
          fields: { bytes: { label: 'Also compare byte for byte', type: 'checkbox' } },
          action: 'Verify',
          run: async (values, { signal }) => {
            const input = { bytes: values.bytes !== '' };
            return reportOf(
              await stepsAndResult('VerifyImport', input, SHOWN_NOTES_MAX, signal),
              '',
            );
          },
        }}
      />
      <DialogButton
        dialog={{
          title: 'Finish',
          text: 'This verifies, and then detaches the source permanently. Stop its clients first.',
          fields: { force: { label: 'Also when the sides differ', type: 'checkbox' } },
          action: 'Finish',
          isDangerous: true,
          run: async ({ force }, { signal }) => {
            const input = { force: force !== '' };
            const end = await stepsAndResult('FinishImport', input, SHOWN_NOTES_MAX, signal);
            return reportOf(
              end,
              `The import ${end.result.isFinished ? 'is finished' : 'goes on'}.`,
            );
          },
        }}
      />
    </Group>
  );
}

function reportOf(
  report: { result: ResultOf<'VerifyImport'>; steps: readonly Note[]; hasMore: boolean },
  end: string,
) {
  const { differences, versions, notes } = report.result;
  const verdict = `${counted(differences, 'difference')} in ${counted(versions, 'version')}. ${end}`;
  return <Outcome verdict={verdict} notes={[...report.steps, ...notes]} hasMore={report.hasMore} />;
}

interface NotesProps {
  readonly notes: readonly Note[];
  readonly hasMore?: boolean;
}

function Outcome({ verdict, ...rest }: NotesProps & { readonly verdict: string }) {
  return (
    <Stack gap="xs">
      <Text role="status">{verdict}</Text>
      <Notes {...rest} />
    </Stack>
  );
}

function Notes({ notes, hasMore = false }: NotesProps) {
  if (notes.length === 0) return <Empty>Nothing is known to be missing.</Empty>;
  return (
    <ScrollArea.Autosize mah={320} type="auto" viewportProps={{ tabIndex: 0 }}>
      {notes.map(({ subject, problem }, at) => (
        <Text key={at} size="sm">
          <b>
            <Name>{subject}</Name>
          </b>
          : <Sentence>{problem}</Sentence>
        </Text>
      ))}
      {hasMore && <Empty>There is more. The command line prints all of it.</Empty>}
    </ScrollArea.Autosize>
  );
}
