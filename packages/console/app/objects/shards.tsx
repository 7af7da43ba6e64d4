import type { BlobExplanation } from '@azimuth/admin';
import { Button, Group, SimpleGrid, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { admin } from '../api/admin';
import type { Address } from '../api/s3';
import { bytes, counted } from '../parts/format';
import { Empty, Loaded, Section } from '../parts/layout';
import { Notice } from '../parts/text';

const BLOBS_SHOWN_MAX = 3;
/** Largest object whose shards are verified without a click. Verification reads every shard. */
const CHECKED_AT_ONCE_BYTES_MAX = 256 * 1024 * 1024;

/** Shows where an object's shards are stored, and whether each is intact. */
export function Shards({
  address,
  sizeBytes,
}: {
  readonly address: Address & { readonly key: string };
  readonly sizeBytes: number;
}) {
  const [isWanted, setWanted] = useState(sizeBytes <= CHECKED_AT_ONCE_BYTES_MAX);
  const query = useQuery({
    queryKey: ['shards', address],
    queryFn: () => admin('ExplainObject', address),
    enabled: isWanted,
    refetchOnWindowFocus: false,
  });
  if (!isWanted)
    return (
      <Section title="Shards">
        <Button variant="default" onClick={() => setWanted(true)}>
          Read all shards from their disks
        </Button>
      </Section>
    );
  return (
    <Section title="Shards">
      <Loaded query={query}>
        {({ losses, survives, blobs, metadata }) => {
          const isSafe = losses.some((nodes, zones) => nodes + zones > 0);
          const title = isSafe
            ? `It survives the loss of ${survives}.`
            : losses.length === 0
              ? 'It cannot be read now.'
              : 'It cannot survive another failure.';
          const worstFirst = blobs.toSorted((a, b) => b.reasons.length - a.reasons.length);
          return (
            <>
              <Notice tone={isSafe ? 'good' : losses.length === 0 ? 'bad' : 'warn'} title={title} />
              {blobs.length === 0 && (
                <>
                  <Empty>It is small, so each node of its index group has a whole copy.</Empty>
                  <Zones
                    zones={(metadata?.votersByZone ?? []).map(({ zone, live, voters }) => [
                      zone,
                      Array.from({ length: voters }, (_, at) => ({
                        label: 'copy',
                        state: at < live ? 'intact' : 'unreachable',
                        location: 'metadata',
                      })),
                    ])}
                  />
                </>
              )}
              {worstFirst.slice(0, BLOBS_SHOWN_MAX).map((blob) => (
                <BlobShards key={blob.blobId} blob={blob} />
              ))}
              {blobs.length > BLOBS_SHOWN_MAX && (
                <Empty>and {counted(blobs.length - BLOBS_SHOWN_MAX, 'more part')}</Empty>
              )}
            </>
          );
        }}
      </Loaded>
    </Section>
  );
}

function BlobShards({
  blob: { profile, shards, zones, sizeBytes },
}: {
  readonly blob: BlobExplanation;
}) {
  const needed = Number.parseInt(profile);
  const labelOf = (index: number): string =>
    needed === 1 ? 'copy' : index < needed ? `data ${index + 1}` : `parity ${index - needed + 1}`;
  const inZone = (zone: string): Shard[] =>
    shards
      .filter((shard) => shard.zone === zone)
      .map(({ shardIndex, presence, nodeId }) => ({
        label: labelOf(shardIndex),
        state: presence,
        location: nodeId,
      }));
  return (
    <>
      <Empty>
        {bytes(sizeBytes)} as {profile}: any {needed} of these {shards.length} shards are enough.
      </Empty>
      <Zones zones={zones.map(({ zone }) => [zone, inZone(zone)])} />
    </>
  );
}

interface Shard {
  readonly label: string;
  readonly state: string;
  readonly location: string;
}

function Zones({
  zones,
}: {
  readonly zones: readonly (readonly [zone: string, shards: readonly Shard[]])[];
}) {
  return (
    <SimpleGrid cols={{ base: 1, xs: Math.min(3, zones.length) }}>
      {zones.map(([zone, shards]) => (
        <Stack key={zone} className="place" gap={6}>
          <Text fw={600} size="sm">
            Zone {zone}
          </Text>
          <Group gap={6}>
            {shards.map(({ label, state, location }, at) => (
              <span key={at} className="shard" data-tone={state === 'intact' ? 'good' : 'bad'}>
                <b>{label}</b>, {state}
                <br />
                {location}
              </span>
            ))}
          </Group>
        </Stack>
      ))}
    </SimpleGrid>
  );
}
