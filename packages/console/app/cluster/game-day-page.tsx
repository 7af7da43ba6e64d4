import { Group, Text } from '@mantine/core';
import { useEffect, useState } from 'react';

import { admin, isMapCurrent, useOverview } from '../api/admin';
import type { Overview } from '../api/admin';
import { hasCode, randomHex } from '../api/call';
import { s3 } from '../api/s3';
import { Chart } from '../parts/chart';
import { DialogButton } from '../parts/dialog';
import { counted, sum } from '../parts/format';
import { Empty, Loaded, Page, Section } from '../parts/layout';
import { Sentence } from '../parts/text';
import { ClusterMap } from './cluster-map';
import { RepairFigure, Verdict } from './overview-page';
import { WhatIf } from './what-if';

const bucket = 'console-game-day';
const PROBE = { keys: 20, pauseMs: 200, attempts: 3, timeoutMs: 5_000 };
/** Repetitions of the random pattern in a probe object: enough for it to be erasure-coded. */
const BODY_REPEATS = 8_192;
const SECONDS_SHOWN = 90;

type Outcome = 'done' | 'retried' | 'failed';
type Second = Record<Outcome, number>;

export function GameDayPage() {
  return (
    <Page title="Game day">
      <Loaded query={useOverview(1_000)}>
        {(overview) =>
          overview?.hasGameDay === true ? (
            <GameDay overview={overview} />
          ) : (
            <Empty>
              {overview === null ? (
                'Only an operator of the cluster may open this view.'
              ) : (
                <Sentence>Only a development cluster has this view. `npm start` runs one.</Sentence>
              )}
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}

function GameDay({ overview }: { readonly overview: Overview }) {
  const { seconds, startMs } = useProbes();
  const valuesOf = (outcome: Outcome): number[] => seconds.map((second) => second[outcome]);
  const total = (outcome: Outcome): number => sum(seconds, (second) => second[outcome]);
  return (
    <>
      <Verdict health={overview.health} />
      <Section
        title="Zones"
        about="Kill one, and watch the requests go on. Start it again, and watch the repair finish."
      >
        <ClusterMap
          overview={overview}
          zoneActions={({ zone, state, metadataNodesUp }) => (
            <ZoneButton
              zone={zone}
              isUp={isMapCurrent(overview) ? state === 'up' : metadataNodesUp > 0}
            />
          )}
        />
      </Section>
      <Section
        title="Requests"
        about={`This page keeps writing objects to the bucket ${bucket}, and reads each one back.`}
      >
        <Chart
          title="Writes with their reads"
          startMs={startMs}
          stepMs={1_000}
          format={(value) => `${Math.round(value)}/s`}
          series={[
            { label: 'done', color: 'good', values: valuesOf('done') },
            { label: 'retried', color: 'warn', values: valuesOf('retried') },
            { label: 'failed', color: 'bad', values: valuesOf('failed') },
          ]}
        />
        <Text size="sm">
          In this chart: {counted(total('done'), 'object')} read back intact, {total('retried')}{' '}
          tried again, {total('failed')} failed.
        </Text>
      </Section>
      <RepairFigure repair={overview.repair} />
      <WhatIf overview={overview} />
    </>
  );
}

function ZoneButton({ zone, isUp }: { readonly zone: string; readonly isUp: boolean }) {
  const verb = isUp ? 'Kill' : 'Start';
  return (
    <Group mt="auto" grow>
      <DialogButton
        dialog={{
          title: `${verb} zone ${zone}`,
          text: isUp
            ? 'All its processes crash at once, as with kill -9. Its data stays on its disks.'
            : 'Its processes start again, and the repair begins.',
          action: verb,
          isDangerous: isUp,
          run: () => admin('ControlZone', { action: isUp ? 'kill' : 'start', zone }),
        }}
      />
    </Group>
  );
}

/** Runs probe requests while the page is open, and counts their outcomes per second. */
function useProbes() {
  const none = (): Second => ({ done: 0, retried: 0, failed: 0 });
  const [seconds, setSeconds] = useState(() => Array.from({ length: SECONDS_SHOWN }, none));
  useEffect(() => {
    const stop = new AbortController();
    let current = none();
    const timer = setInterval(() => {
      const ended = current;
      current = none();
      setSeconds((before) => [...before.slice(1), ended]);
    }, 1_000);
    void keepProbing((outcome) => (current[outcome] += 1), stop.signal);
    return () => {
      stop.abort();
      clearInterval(timer);
    };
  }, []);
  return { seconds, startMs: Date.now() - 1_000 * SECONDS_SHOWN };
}

/** Writes and reads back objects until `stop`. Retries errors, but wrong data always fails. */
async function keepProbing(count: (outcome: Outcome) => void, stop: AbortSignal): Promise<void> {
  const page = randomHex(2);
  for (let round = 0, attempt = 1; !stop.aborted; round += 1) {
    const [address, body] = [
      { bucket, key: `${page}/${round % PROBE.keys}` },
      randomHex(16).repeat(BODY_REPEATS),
    ];
    const signal = AbortSignal.timeout(PROBE.timeoutMs);
    try {
      await s3('PUT', address, {}, { body, signal });
      count((await (await s3('GET', address, {}, { signal })).text()) === body ? 'done' : 'failed');
      attempt = 1;
    } catch (error) {
      if (hasCode(error, /^NoSuchBucket$/))
        await s3('PUT', { bucket }).catch(() => count('failed'));
      else count(attempt++ % PROBE.attempts === 0 ? 'failed' : 'retried');
    }
    await new Promise((resolve) => setTimeout(resolve, PROBE.pauseMs));
  }
}
