import { Group, SimpleGrid, Stack, Text, UnstyledButton } from '@mantine/core';
import { Server, Vote } from 'lucide-react';
import type { CSSProperties, ReactNode } from 'react';
import { useLocation } from 'wouter';

import { isMapCurrent } from '../api/admin';
import type { Overview } from '../api/admin';
import { addressOf } from '../parts/address';
import { bytes, sum } from '../parts/format';
import { State } from '../parts/text';
import type { Tone } from '../parts/text';

type Node = Overview['storage'][number];

/** Above this many disks, the map turns compact: one row per server, one square per disk. */
const DETAILED_DISKS_MAX = 36;
/** A symbol for each disk status, so that faults are not shown by colour alone. */
const MARKS: Readonly<Record<Tone, string>> = { good: '', muted: '', warn: '!', bad: '×' };

interface ServerProps {
  readonly node: Node;
  readonly isKnown: boolean;
}

interface ClusterMapProps {
  readonly overview: Overview;
  /** Renders extra controls below a zone. */
  readonly zoneActions?: (zone: Overview['zones'][number]) => ReactNode;
}

/** Draws zones, servers and disks. Clicking one previews the effect of its failure. */
export function ClusterMap({ overview, zoneActions }: ClusterMapProps) {
  const { zones, storage, metadata } = overview;
  const isKnown = isMapCurrent(overview);
  const open = useOpen();
  const isCompact = sum(storage, ({ disks }) => disks.length) > DETAILED_DISKS_MAX;
  const ServerView = isCompact ? ServerRow : ServerBox;
  return (
    <SimpleGrid cols={{ base: 1, md: Math.min(3, zones.length) }}>
      {zones.map((each) => {
        const { zone, state, intent, storageNodes, storageNodesUp } = each;
        const isHealthy = storageNodesUp === storageNodes && intent === null;
        const known: Tone = state === 'down' ? 'bad' : isHealthy ? 'good' : 'warn';
        const tone = isKnown ? known : 'muted';
        return (
          <Stack
            key={zone}
            className="place"
            data-tone={tone}
            gap={isCompact ? 2 : 'xs'}
            role="group"
            aria-label={`Zone ${zone}`}
          >
            <Group justify="space-between">
              <UnstyledButton fw={700} fz="lg" onClick={() => open('zone', zone)}>
                Zone {zone}
              </UnstyledButton>
              <State tone={tone}>
                {[isKnown ? state : 'unknown', intent].filter(Boolean).join(', ')}
              </State>
            </Group>
            {storage
              .filter((node) => node.zone === zone)
              .sort((a, b) => a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true }))
              .map((node) => (
                <ServerView key={node.nodeId} node={node} isKnown={isKnown} />
              ))}
            {metadata
              .filter((node) => node.zone === zone)
              .map(({ nodeId, isReachable, leads }) => (
                <Group key={nodeId} gap={6} wrap="nowrap" px={4}>
                  <Vote size={16} aria-hidden />
                  <Text size="sm" truncate title={nodeId}>
                    metadata
                  </Text>
                  <Text size="xs" c="dimmed" truncate mr="auto">
                    {leads.length > 0 && `leads ${leads.join(', ')}`}
                  </Text>
                  <State tone={isReachable ? 'good' : 'bad'}>
                    {isReachable ? 'up' : 'unreachable'}
                  </State>
                </Group>
              ))}
            {zoneActions?.(each)}
          </Stack>
        );
      })}
    </SimpleGrid>
  );
}

function useOpen() {
  const [path, navigate] = useLocation();
  return (scope: string, name: string): void => navigate(addressOf(path, { scope, name }));
}

function ServerBox({ node, isKnown }: ServerProps) {
  const { nodeId, state } = node;
  const open = useOpen();
  const isUp = state === 'up';
  const shown = (tone: Tone): Tone => (isKnown ? tone : 'muted');
  return (
    <Stack className="place" data-tone={shown(isUp ? 'good' : 'bad')} gap={6} p="xs">
      <Group gap={6} wrap="nowrap">
        <Server size={16} aria-hidden />
        <UnstyledButton
          fz="sm"
          fw={600}
          mr="auto"
          mih={24}
          className="name"
          onClick={() => open('node', nodeId)}
        >
          {nodeId}
        </UnstyledButton>
        <State tone={shown(isUp ? 'good' : 'bad')}>{isKnown ? state : 'unknown'}</State>
      </Group>
      <Group gap={6}>
        {disksOf({ node, isKnown }).map(({ diskId, label, tone, style }) => (
          <UnstyledButton
            key={diskId}
            className="disk"
            data-tone={tone}
            style={style}
            onClick={() => open('disk', diskId)}
          >
            {label}
            <span className="fill" />
          </UnstyledButton>
        ))}
      </Group>
    </Stack>
  );
}

function ServerRow({ node, isKnown }: ServerProps) {
  const { nodeId, state } = node;
  const open = useOpen();
  return (
    <Group gap={6} wrap="nowrap" role="group" aria-label={`Server ${nodeId}`}>
      <Stack gap={0} flex="1 0 4rem" miw={0}>
        <UnstyledButton
          fz="xs"
          fw={600}
          mih={24}
          className="name"
          onClick={() => open('node', nodeId)}
        >
          {nodeId}
        </UnstyledButton>
        {isKnown && state !== 'up' && <State tone="bad">{state}</State>}
      </Stack>
      <Group gap={2}>
        {disksOf({ node, isKnown }).map(({ diskId, label, tone, style }) => (
          <UnstyledButton
            key={diskId}
            className="disk-square"
            data-tone={tone}
            style={style}
            title={label}
            aria-label={label}
            onClick={() => open('disk', diskId)}
          >
            {MARKS[tone]}
          </UnstyledButton>
        ))}
      </Group>
    </Group>
  );
}

function disksOf({ node, isKnown }: ServerProps) {
  return node.disks.map(({ diskId, state, intent, usedBytes, capacityBytes }) => {
    const note = state === 'online' ? intent : state;
    const isBad = node.state !== 'up' || state === 'lost';
    const known: Tone = isBad ? 'bad' : note === null ? 'good' : 'warn';
    const tone: Tone = isKnown ? known : 'muted';
    const used = usedBytes === null ? '?' : bytes(usedBytes);
    const label = `disk ${diskId.slice(0, 8)} · ${note ?? used}`;
    const style = { '--share': `${(100 * (usedBytes ?? 0)) / (capacityBytes || 1)}%` };
    return { diskId, label, tone, style: style as CSSProperties };
  });
}
