import type { InputOf, ResultOf } from '@azimuth/admin';
import { Drawer, Group, Stack, Text } from '@mantine/core';
import { useLocation } from 'wouter';

import { admin, useAdmin } from '../api/admin';
import type { Overview } from '../api/admin';
import { sentence } from '../api/call';
import { useParameters } from '../parts/address';
import { DialogButton, useRefused } from '../parts/dialog';
import { bytes, counted, sum } from '../parts/format';
import { Facts, Loaded, Section } from '../parts/layout';
import { Notice, Sentence, visible } from '../parts/text';

type FailureDomain = InputOf<'PreviewLoss'>;
type Change = InputOf<'PreviewTopologyChange'>;

const SCOPES = ['zone', 'node', 'disk'] as const;
const CHANGES: readonly (readonly [Change['kind'], label: string, about: string])[] = [
  [
    'maintenance',
    'Start maintenance',
    'New writes go to the other zones, so that you can switch this one off. No data moves.',
  ],
  [
    'drain',
    'Drain',
    'All its data moves to other disks while it keeps serving. Then you can remove it.',
  ],
  ['replace', 'Replace', 'Its data moves to its replacement, as soon as that joins.'],
  [null, 'Return to service', 'It takes new data again.'],
];

/** The failure preview panel for the zone, server or disk in the URL query. */
export function WhatIf({ overview }: { readonly overview: Overview }) {
  const [path, navigate] = useLocation();
  const parameters = useParameters();
  const [scope, name] = [
    SCOPES.find((each) => each === parameters.get('scope')),
    parameters.get('name') ?? '',
  ];
  const domain = scope && { scope, name };
  return (
    <Drawer
      opened={domain !== undefined}
      onClose={() => navigate(path)}
      position="right"
      size="lg"
      title={domain && visible(`What if ${labelOf(domain)} is lost?`)}
    >
      {domain !== undefined && (
        <Stack>
          <Loss domain={domain} />
          <Section title="Planned work" about="Each shows its preview first.">
            <Group gap="xs">
              {changesOf(domain, overview).map(([kind, label, about]) => (
                <DialogButton
                  key={label}
                  dialog={{
                    title: `${label}: ${labelOf(domain)}`,
                    text: <Forecast change={{ ...domain, kind }} about={about} />,
                    action: label,
                    run: () => admin('ChangeTopology', { ...domain, kind }),
                  }}
                >
                  {label}
                </DialogButton>
              ))}
            </Group>
          </Section>
        </Stack>
      )}
    </Drawer>
  );
}

function labelOf({ scope, name }: FailureDomain): string {
  return scope === 'disk'
    ? `disk ${name.slice(0, 8)}`
    : `${scope === 'node' ? 'server' : scope} ${name}`;
}

function changesOf({ scope, name }: FailureDomain, { zones, storage }: Overview) {
  const disks = storage.flatMap(({ nodeId, disks: own }) =>
    own.filter(({ diskId }) => name === (scope === 'node' ? nodeId : diskId)),
  );
  const parts = scope === 'zone' ? zones.filter(({ zone }) => zone === name) : disks;
  const isInService = parts.every(({ intent }) => intent === null);
  return CHANGES.filter(
    ([kind]) => (kind === null) !== isInService && (kind !== 'maintenance' || scope === 'zone'),
  );
}

function Loss({ domain }: { readonly domain: FailureDomain }) {
  return (
    <Loaded query={useAdmin('PreviewLoss', domain)}>
      {(loss) => (
        <>
          <Outcome loss={loss} />
          <Facts
            facts={[
              [
                'Goes with it',
                `${counted(loss.disks, 'disk')} with ${bytes(loss.usedBytes)}, ${counted(loss.metadataNodes, 'metadata node')}`,
              ],
              [
                'Placement groups',
                `${loss.groupsHit} lose a shard, ${loss.groupsUnreadable} become unreadable`,
              ],
            ]}
          />
        </>
      )}
    </Loaded>
  );
}

function Outcome({ loss }: { readonly loss: ResultOf<'PreviewLoss'> }) {
  if (!loss.hasQuorum)
    return (
      <Notice tone="bad" title="Reads and writes would fail.">
        <Text size="sm">The metadata would lose its majority.</Text>
      </Notice>
    );
  if (loss.losses.length === 0)
    return (
      <Notice tone="bad" title="Some data could not be read.">
        <Text size="sm">Too few of its shards would be left.</Text>
      </Notice>
    );
  const hasOneZoneLoss = loss.groupsUnreadable > 0;
  return (
    <Notice
      tone={hasOneZoneLoss ? 'warn' : 'good'}
      title={`All data${hasOneZoneLoss ? ' except the class ONEZONE_IA' : ''} would stay readable.`}
    >
      <Text size="sm">After that, the cluster {loss.survival}.</Text>
    </Notice>
  );
}

function Forecast({ change, about }: { readonly change: Change; readonly about: string }) {
  const { scope, name, kind } = change;
  const query = useAdmin('PreviewTopologyChange', change);
  useRefused((query.data?.problems.length ?? 0) > 0);
  return (
    <Stack>
      {about}
      <Loaded query={query}>
        {({ moves, meanwhile, problems, lost, warnings = [] }) => (
          <>
            {problems.map((problem) => (
              <Notice
                key={problem}
                tone="bad"
                title={<Sentence>{sentence(`this would be refused: ${problem}`)}</Sentence>}
              />
            ))}
            {warnings.map((warning) => (
              <Notice key={warning} tone="warn" title={<Sentence>{sentence(warning)}</Sentence>} />
            ))}
            {lost.length > 0 && (
              <Notice
                tone="bad"
                title={`The ONEZONE_IA objects of ${counted(lost.length, 'group')} would be lost.`}
              />
            )}
            <Facts
              facts={[
                [
                  'To move',
                  `${counted(moves.length, 'slot')}, about ${bytes(sum(moves, ({ sizeBytes }) => sizeBytes ?? 0))}`,
                ],
                ...meanwhile.map(
                  ({ groups, text }) => [`Meanwhile, ${counted(groups, 'group')}`, text] as const,
                ),
              ]}
            />
          </>
        )}
      </Loaded>
      {kind !== null && (
        <>
          <Text size="sm" fw={600}>
            If it were switched off right now:
          </Text>
          <Loss domain={{ scope, name }} />
        </>
      )}
    </Stack>
  );
}
