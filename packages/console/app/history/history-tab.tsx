/** The bucket tab for point-in-time browsing and rewinds. See docs/operations/rewind.md. */
import { NativeSelect, SimpleGrid, Stack, Text } from '@mantine/core';
import { useLocation } from 'wouter';

import { useIsOperator } from '../api/session';
import { addressOf, useParameters } from '../parts/address';
import { Loaded, Section } from '../parts/layout';
import { Notice, PageLink } from '../parts/text';
import { Changes } from './changes';
import { ObjectsAtTime } from './objects-at-time';
import { PERIODS, usePeriod } from './period';
import { Rewind } from './rewind';
import { TimeSlider } from './time-slider';

export function HistoryTab({ bucket }: { readonly bucket: string }) {
  const parameters = useParameters();
  const [, navigate] = useLocation();
  const isOperator = useIsOperator();
  const folder = parameters.get('folder') ?? '';
  const hours = PERIODS.find(({ value }) => value === parameters.get('hours'))?.value;
  const chosenMs = Date.parse(parameters.get('at') ?? '');
  const atMs = chosenMs > 0 && chosenMs < Date.UTC(10_000, 0) ? chosenMs : null;
  const at = isoOf(atMs);
  const addressWith = (changes: Record<string, string | undefined>): string =>
    addressOf(`/buckets/${bucket}/history`, { at, folder, hours, ...changes });
  const choose = (timeMs: number | null): void =>
    navigate(addressWith({ at: isoOf(timeMs) }), { replace: true });
  const periods = (
    <NativeSelect
      aria-label="Period"
      size="xs"
      data={PERIODS}
      value={hours ?? '24'}
      onChange={(event) => navigate(addressWith({ hours: event.target.value }))}
    />
  );
  return (
    <Loaded query={usePeriod(bucket, Number(hours ?? 24))}>
      {(period) =>
        period === null ? (
          <NoHistory bucket={bucket} />
        ) : (
          <Stack>
            {period.history !== null && (
              <Section
                title="Changes"
                about="Who has overwritten or deleted objects, and when."
                actions={periods}
              >
                <Changes history={period.history} atMs={atMs} choose={choose} />
              </Section>
            )}
            <Section
              title="Time"
              about="Move back to see the bucket as it was. This changes nothing."
              actions={period.history === null && periods}
            >
              <TimeSlider period={period} atMs={atMs} choose={choose} />
            </Section>
            <SimpleGrid cols={{ base: 1, md: isOperator ? 2 : 1 }} style={{ alignItems: 'start' }}>
              <ObjectsAtTime bucket={bucket} folder={folder} at={at} addressWith={addressWith} />
              {isOperator && <Rewind bucket={bucket} folder={folder} at={at} choose={choose} />}
            </SimpleGrid>
          </Stack>
        )
      }
    </Loaded>
  );
}

function isoOf(timeMs: number | null): string | undefined {
  return timeMs === null ? undefined : new Date(timeMs).toISOString();
}

function NoHistory({ bucket }: { readonly bucket: string }) {
  const window = useIsOperator()
    ? 'set a recovery window'
    : 'ask an operator for a recovery window';
  return (
    <Notice tone="muted" title="This bucket keeps no history.">
      <Text size="sm">
        Enable versioning, or {window}. From then on, you can see the bucket here as it was at any
        time.
      </Text>
      <Text size="sm">
        <PageLink to={`/buckets/${bucket}/settings`}>Open the settings</PageLink>
      </Text>
    </Notice>
  );
}
