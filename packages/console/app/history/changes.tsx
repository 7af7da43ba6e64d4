import { Button } from '@mantine/core';

import { Chart } from '../parts/chart';
import { sum, time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Name } from '../parts/text';
import type { History } from './period';

/** Minimum number of time steps in the chart, so that one bar never fills the whole width. */
const STEPS_MIN = 20;
const KINDS = [
  { count: 'overwrites', label: 'Overwrites', color: 'accent' },
  { count: 'deletes', label: 'Deletes', color: 'warn' },
  { count: 'versionDeletes', label: 'Versions deleted', color: 'bad' },
] as const;

type Author = History['authors'][number];

interface ChangesProps {
  readonly history: History;
  readonly atMs: number | null;
  readonly choose: (timeMs: number) => void;
}

export function Changes({ history, atMs, choose }: ChangesProps) {
  const { fromMs, stepMs, steps, changes, authors } = history;
  const before = Math.max(0, STEPS_MIN - steps);
  // One extra data point marks where the last time step ends.
  const byStep = Array.from({ length: before + steps + 1 }, (_, at) =>
    changes.filter(({ step }) => step === at - before),
  );
  return (
    <>
      <Chart
        key={stepMs}
        hasCounts
        title={stepMs === 60_000 ? 'Per minute' : `Per ${stepMs / 60_000} minutes`}
        startMs={fromMs - before * stepMs}
        stepMs={stepMs}
        markMs={atMs}
        format={(count) => (Number.isInteger(count) ? count.toLocaleString() : '')}
        series={KINDS.map(({ count, label, color }) => ({
          label,
          color,
          values: byStep.map((ofStep) => sum(ofStep, (each) => each[count])),
        }))}
      />
      <Rows<Author>
        rows={authors}
        empty="Nothing was overwritten or deleted in this period."
        columns={[
          { title: 'Access key', cell: ({ author }) => <Name>{author}</Name> },
          ...KINDS.map(({ count, label }) => ({
            title: label,
            kind: 'detail' as const,
            cell: (author: Author) => author[count].toLocaleString(),
          })),
          { title: 'First change', cell: ({ firstMs }) => time(firstMs) },
          {
            title: 'Actions',
            kind: 'controls',
            cell: ({ author, firstMs }) => (
              <Button
                variant="default"
                size="xs"
                aria-label={`Just before the first change of ${author}`}
                onClick={() => choose(firstMs - 1)}
              >
                Just before
              </Button>
            ),
          },
        ]}
      />
    </>
  );
}
