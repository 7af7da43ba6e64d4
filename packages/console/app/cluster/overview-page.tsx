import { Paper, Progress, SimpleGrid, Text } from '@mantine/core';
import type { ReactNode } from 'react';

import { useOverview } from '../api/admin';
import type { Overview } from '../api/admin';
import { sentence } from '../api/call';
import { Chart } from '../parts/chart';
import { bytes, counted, duration, sum } from '../parts/format';
import { Empty, Loaded, Page, Section } from '../parts/layout';
import { Notice, Sentence } from '../parts/text';
import { ClusterMap } from './cluster-map';
import { WhatIf } from './what-if';

export const TONES = { healthy: 'good', degraded: 'warn', unavailable: 'bad' } as const;

export function OverviewPage() {
  // A slow poll is enough: `Shell` polls the same query faster while this page is open.
  const query = useOverview(60_000);
  return (
    <Page title="Overview">
      <Loaded query={query}>
        {(overview) =>
          overview === null ? (
            <Empty>
              Only operators see the cluster. They need the policy AzimuthReadOnlyOperator.
            </Empty>
          ) : (
            <>
              <Verdict health={overview.health} />
              <Figures overview={overview} />
              <Section
                title="Zones"
                about="Choose a zone, a server or a disk to see what its loss would do."
              >
                <ClusterMap overview={overview} />
              </Section>
              <Activity activity={overview.activity} />
              <WhatIf overview={overview} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

export function Verdict({ health }: Pick<Overview, 'health'>) {
  const { level, summary, reason, advice, problems } = health;
  const lines =
    problems.length > 0 ? problems : [{ reason: `not more, because ${reason}`, advice }];
  return (
    <Notice tone={TONES[level]} title={sentence(summary)} isLarge role="status">
      {lines.map((line) => (
        <Text key={line.reason}>
          <Sentence>{`${sentence(line.reason)} ${sentence(line.advice)}`}</Sentence>
        </Text>
      ))}
    </Notice>
  );
}

function Figure({
  label,
  value,
  children,
}: {
  readonly label: string;
  readonly value: string;
  readonly children: ReactNode;
}) {
  return (
    <Paper withBorder p="md" role="group" aria-label={label}>
      <Text size="xs" c="dimmed" tt="uppercase" fw={600}>
        {label}
      </Text>
      <Text size="xl" fw={700}>
        {value}
      </Text>
      <Text component="div" size="xs" c="dimmed">
        {children}
      </Text>
    </Paper>
  );
}

function Figures({ overview }: { readonly overview: Overview }) {
  const { storage, replication, backup, nowMs } = overview;
  if (overview.region === null) return null;
  const disks = storage.flatMap((node) => node.disks).filter(({ state }) => state !== 'lost');
  const known = disks.filter(({ usedBytes }) => usedBytes !== null);
  const [used, capacity] = [
    sum(known, (disk) => disk.usedBytes ?? 0),
    sum(known, (disk) => disk.capacityBytes),
  ];
  const hasCopies = replication !== null && replication.buckets > 0;
  return (
    <SimpleGrid cols={{ base: 2, md: 4 }}>
      <Figure label="Capacity" value={known.length === 0 ? 'Unknown' : `${bytes(used)} used`}>
        {known.length === 0
          ? 'No disk has reported its usage.'
          : `of ${bytes(capacity)} on ${counted(known.length, 'disk')}, with parity`}
        <Progress
          value={(100 * used) / (capacity || 1)}
          size="sm"
          mt={6}
          aria-label="Used capacity"
        />
      </Figure>
      <RepairFigure repair={overview.repair} />
      <Figure
        label="Second region"
        value={
          hasCopies
            ? `${duration(replication.secondsBehind)} behind`
            : replication === null
              ? 'Unknown'
              : 'None'
        }
      >
        {hasCopies
          ? `${counted(replication.pendingVersions, 'version')} to copy, in ${counted(replication.buckets, 'bucket')}`
          : 'Add a replication rule in the settings of a bucket.'}
      </Figure>
      <Figure
        label="Metadata backup"
        value={
          backup?.asOfMs == null
            ? 'None yet'
            : backup.isDateSuspect
              ? 'Unknown age'
              : `${duration((nowMs - backup.asOfMs) / 1_000)} old`
        }
      >
        {backup?.everyMinutes === 0
          ? 'The schedule is off.'
          : `One every ${duration(60 * (backup?.everyMinutes ?? 0))}, on the storage disks`}
      </Figure>
    </SimpleGrid>
  );
}

export function RepairFigure({ repair }: Pick<Overview, 'repair'>) {
  const { shardsMissing, secondsLeft, blobsToRestripe, slotsMoving } = repair;
  const work = [
    shardsMissing === null
      ? 'a part of the cluster does not respond'
      : `${counted(shardsMissing, 'shard')} missing`,
    ...(blobsToRestripe > 0 ? [`${counted(blobsToRestripe, 'blob')} to re-stripe`] : []),
    ...(slotsMoving > 0 ? [`${counted(slotsMoving, 'slot')} moving`] : []),
  ];
  const idle = shardsMissing === 0 && work.length === 1 ? 'Nothing to do' : 'Pending';
  return (
    <Figure label="Repair" value={secondsLeft === null ? idle : `${duration(secondsLeft)} left`}>
      {work.join(', ')}
    </Figure>
  );
}

const STEPS_SHOWN_MIN = 30;

function Activity({ activity }: Pick<Overview, 'activity'>) {
  const { silentGateways } = activity;
  const rate = (value: number): string => `${Number(value.toPrecision(3))}/s`;
  // Skip leading idle steps, or a new cluster's data would be squeezed against the edge.
  const { requestsPerSecond: requests } = activity;
  const first = requests.findIndex((value) => value > 0);
  const skipped = Math.max(0, Math.min(first - 1, requests.length - STEPS_SHOWN_MIN));
  const missing =
    silentGateways.length === 0 ? '' : ` No response from ${silentGateways.join(', ')}.`;
  return (
    <Section title="The last hour" about={`S3 requests of all gateways.${missing}`}>
      <SimpleGrid cols={{ base: 1, md: 3 }}>
        <Chart
          {...activity}
          skipped={skipped}
          title="Requests"
          format={rate}
          series={[
            { label: 'all', color: 'accent', values: activity.requestsPerSecond },
            { label: 'errors', color: 'bad', values: activity.errorsPerSecond },
          ]}
        />
        <Chart
          {...activity}
          skipped={skipped}
          title="Latency"
          format={(ms) => `${Number(ms.toPrecision(2))} ms`}
          series={[
            { label: 'median', color: 'accent', values: activity.p50Ms },
            { label: 'p99', color: 'warn', values: activity.p99Ms },
          ]}
        />
        <Chart
          {...activity}
          skipped={skipped}
          title="Traffic"
          format={(value) => `${bytes(value)}/s`}
          series={[
            { label: 'in', color: 'accent', values: activity.receivedBytesPerSecond },
            { label: 'out', color: 'good', values: activity.sentBytesPerSecond },
          ]}
        />
      </SimpleGrid>
    </Section>
  );
}
