/** Editors for lifecycle, replication and notification rules. Edits preserve unknown elements. */
import { Group, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';

import { admin, firstSteps } from '../api/admin';
import { parseXml, randomHex, requireUnchanged } from '../api/call';
import { readSetting, s3, writeSetting } from '../api/s3';
import { useIsOperator, useUser } from '../api/session';
import { elementsAt, serialize, textAt, xml } from '../api/xml';
import { DialogButton } from '../parts/dialog';
import { Empty, Loaded, Rows, Section } from '../parts/layout';
import { Name, State } from '../parts/text';
import type { OfBucket } from './protection-settings';
import { useSetting } from './use-setting';

const ROOTS = {
  lifecycle: 'LifecycleConfiguration',
  replication: 'ReplicationConfiguration',
  notification: 'NotificationConfiguration',
};
const CLASSES = [
  'STANDARD_IA',
  'ONEZONE_IA',
  'INTELLIGENT_TIERING',
  'GLACIER_IR',
  'GLACIER',
  'DEEP_ARCHIVE',
];
/** The header that carries a lifecycle configuration's minimum object size for transitions. */
const MINIMUM_SIZE = 'x-amz-transition-default-minimum-object-size';
const PREVIEW_LINES = 100;
const PREFIX = { label: 'Only keys that begin with', isOptional: true };

type Setting = keyof typeof ROOTS;

function rulesOf(root: Element | null): Element[] {
  return [...(root?.children ?? [])].filter(({ localName }) => localName !== 'Role');
}

/** Rereads the rules before applying `change`, so that a stale page overwrites no other edit. */
async function changeRules(
  bucket: string,
  setting: Setting,
  change: (rules: string[]) => string[],
  role = '',
) {
  const text = await readSetting({ bucket }, setting);
  const root = text === null ? null : parseXml(text);
  const rules = change(rulesOf(root).map(serialize));
  const document = xml(ROOTS[setting], [xml('Role', textAt(root, 'Role') || role), ...rules]);
  const hasHeader = setting === 'lifecycle' && text !== null;
  const size =
    hasHeader && (await s3('GET', { bucket }, { lifecycle: '' })).headers.get(MINIMUM_SIZE);
  await writeSetting(
    { bucket },
    setting,
    rules.length === 0 && setting !== 'notification' ? null : document,
    size ? { [MINIMUM_SIZE]: size } : {},
  );
}

/** Summarizes any XML rule, for example as `Filter (prefix: logs/) · Expiration (days: 30)`. */
function describe(rule: Element): string {
  const partOf = (parent: Element, part: Element): string => {
    const name = part.localName.replace(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase();
    const inner = [...part.children].map((each) => partOf(part, each)).join(', ');
    return inner === '' ? `${name}: ${textAt(parent, part.localName)}` : `${name} (${inner})`;
  };
  return [...rule.children]
    .filter(({ localName }) => !/^(ID|Id|Status)$/.test(localName))
    .filter((part) => part.textContent !== '')
    .map((part) => partOf(rule, part).replace(/^./, (first) => first.toUpperCase()))
    .join(' · ');
}

interface RuleListProps extends OfBucket {
  readonly setting: Setting;
  readonly empty: string;
  /** Warning shown in the dialog that enables a rule. */
  readonly warning?: ReactNode;
}

function RuleList({ bucket, setting, empty, warning }: RuleListProps) {
  const controls = (rule: Element): ReactNode => {
    const [own, status] = [serialize(rule), textAt(rule, 'Status')];
    const verb = status === 'Enabled' ? 'Disable' : 'Enable';
    const toggled = rule.cloneNode(true) as Element;
    for (const element of elementsAt(toggled, 'Status')) element.textContent = `${verb}d`;
    const replace = (others: string[]) => () =>
      changeRules(bucket, setting, (rules) => {
        requireUnchanged('rule', rules.includes(own));
        return rules.flatMap((each) => (each === own ? others : each));
      });
    return (
      <Group gap="xs" justify="end">
        {status !== '' && (
          <DialogButton
            dialog={{
              title: `${verb} the rule`,
              text: verb === 'Enable' ? warning : undefined,
              action: verb,
              run: replace([serialize(toggled)]),
            }}
          >
            {verb}
          </DialogButton>
        )}
        <DialogButton
          dialog={{
            title: 'Remove the rule',
            text: <Name>{describe(rule)}</Name>,
            action: 'Remove',
            isDangerous: true,
            run: replace([]),
          }}
        >
          Remove
        </DialogButton>
      </Group>
    );
  };
  const stateOf = (rule: Element): string => textAt(rule, 'Status') || 'Enabled';
  return (
    <Loaded query={useSetting({ bucket }, setting)}>
      {(root) => (
        <Rows
          rows={rulesOf(root)}
          empty={empty}
          columns={[
            {
              title: 'Rule',
              cell: (rule) => (
                <>
                  <b>
                    <Name>{textAt(rule, 'ID') || textAt(rule, 'Id')}</Name>
                  </b>
                  <br />
                  <Name>{describe(rule) || rule.localName}</Name>
                </>
              ),
            },
            {
              title: 'State',
              kind: 'detail',
              cell: (rule) => (
                <State tone={stateOf(rule) === 'Enabled' ? 'good' : 'muted'}>{stateOf(rule)}</State>
              ),
            },
            { title: 'Actions', kind: 'buttons', cell: controls },
          ]}
        />
      )}
    </Loaded>
  );
}

export function Lifecycle({ bucket }: OfBucket) {
  const preview = useIsOperator() && <LifecyclePreview bucket={bucket} />;
  const days = { type: 'number', isOptional: true } as const;
  const buttons = (
    <>
      {preview && <DialogButton dialog={{ title: 'Preview', text: preview }} />}
      <DialogButton
        dialog={{
          title: 'Add a lifecycle rule',
          text: 'A new rule is disabled, so that you can look at it before it acts. Fill in what it should do.',
          fields: {
            id: { label: 'Name' },
            prefix: PREFIX,
            expire: { label: 'Delete objects after days', ...days },
            prune: { label: 'Delete older versions after days', ...days },
            move: { label: 'Move objects after days', ...days },
            to: { label: 'Move them to', choices: CLASSES },
            abort: { label: 'Abort unfinished uploads after days', ...days },
          },
          action: 'Add',
          run: ({ id, prefix, expire, prune, move, to, abort }) => {
            const rule = xml('Rule', [
              xml('ID', id),
              xml('Filter', [xml('Prefix', prefix)]),
              xml('Status', 'Disabled'),
              move && xml('Transition', [xml('Days', move), xml('StorageClass', to)]),
              expire && xml('Expiration', [xml('Days', expire)]),
              prune && xml('NoncurrentVersionExpiration', [xml('NoncurrentDays', prune)]),
              abort && xml('AbortIncompleteMultipartUpload', [xml('DaysAfterInitiation', abort)]),
            ]);
            return changeRules(bucket, 'lifecycle', (rules) => [...rules, rule]);
          },
        }}
      >
        Add a rule
      </DialogButton>
    </>
  );
  const warning = (
    <Stack>
      The rule acts within seconds, also on old objects. What it deletes is permanently lost.
      {preview}
    </Stack>
  );
  return (
    <Section title="Lifecycle" about="Deletes or moves objects as they age." actions={buttons}>
      <RuleList
        bucket={bucket}
        setting="lifecycle"
        empty="Objects stay until somebody deletes them."
        warning={warning}
      />
    </Section>
  );
}

function LifecyclePreview({ bucket }: OfBucket) {
  const query = useQuery({
    queryKey: ['lifecycle-preview', bucket],
    queryFn: () => firstSteps('PreviewLifecycle', { bucket, withDisabled: true }, PREVIEW_LINES),
    gcTime: 0,
    refetchOnWindowFocus: false,
  });
  return (
    <Loaded query={query}>
      {({ steps, hasMore }) => (
        <>
          <Empty>
            If all rules were enabled{hasMore && `; the first ${PREVIEW_LINES} actions`}:
          </Empty>
          <Rows
            rows={steps}
            empty="No rule would act on any object."
            columns={[
              { title: 'When', cell: ({ when }) => when.replace(/T.*/, '') },
              {
                title: 'Action',
                cell: ({ action }) =>
                  action.replace('marker', 'delete marker').replaceAll('-', ' '),
              },
              { title: 'Key', cell: ({ key }) => <Name>{key}</Name> },
              { title: 'Rule', kind: 'detail', cell: ({ rule }) => <Name>{rule}</Name> },
            ]}
          />
        </>
      )}
    </Loaded>
  );
}

export function Replication({ bucket }: OfBucket) {
  const [{ accountId }, isOperator] = [useUser(), useIsOperator()];
  const buttons = (
    <>
      {isOperator && (
        <DialogButton
          dialog={{
            title: 'Add a replication target',
            text: 'A target is a bucket in another region, with the key of a replication user there.',
            fields: {
              destination: { label: 'Bucket in the other region' },
              endpoint: { label: 'Its S3 endpoint' },
              region: { label: 'Its region' },
              kind: {
                label: 'Its kind',
                choices: [
                  { value: 'azimuth', label: 'Azimuth' },
                  { value: 's3', label: 'Another S3 store' },
                ],
              },
              accessKey: { label: 'Access key' },
              secretKey: { label: 'Secret key', type: 'password' },
            },
            action: 'Add',
            run: (target) =>
              admin('SetReplicationTarget', {
                ...target,
                bucket,
                kind: target.kind === 's3' ? 's3' : 'azimuth',
              }),
          }}
        >
          Add a target
        </DialogButton>
      )}
      <DialogButton
        dialog={{
          title: 'Add a replication rule',
          text: 'Both buckets need versioning, and an operator must have added the other one as a target.',
          fields: {
            destination: { label: 'Bucket in the other region' },
            prefix: PREFIX,
            priority: {
              label: 'Priority',
              type: 'number',
              initial: '1',
              about: 'Each rule needs its own.',
            },
            markers: { label: 'Also copy deletions', type: 'checkbox' },
          },
          action: 'Add',
          run: ({ destination, prefix, priority, markers }) => {
            const rule = xml('Rule', [
              xml('ID', `to-${destination}-${randomHex(2)}`),
              xml('Priority', priority),
              xml('Filter', [xml('Prefix', prefix)]),
              xml('Status', 'Enabled'),
              xml('Destination', [xml('Bucket', `arn:aws:s3:::${destination}`)]),
              xml('DeleteMarkerReplication', [xml('Status', markers ? 'Enabled' : 'Disabled')]),
            ]);
            return changeRules(
              bucket,
              'replication',
              (rules) => [...rules, rule],
              `arn:aws:iam::${accountId}:role/replication`,
            );
          },
        }}
      >
        Add a rule
      </DialogButton>
    </>
  );
  return (
    <Section title="Replication" about="Copies new versions to another region." actions={buttons}>
      <RuleList bucket={bucket} setting="replication" empty="Objects are only in this region." />
    </Section>
  );
}

export function Notifications({ bucket }: OfBucket) {
  const [{ accountId, region }, isOperator] = [useUser(), useIsOperator()];
  const buttons = (
    <>
      {isOperator && (
        <DialogButton
          dialog={{
            title: 'Add a notification target',
            text: 'All buckets of your account can use it. A target with the same name is replaced.',
            fields: {
              name: { label: 'Name' },
              url: { label: 'URL', about: 'A webhook, or a Kafka, NATS, AMQP or Redis server' },
            },
            action: 'Add',
            run: (target) => admin('SetNotificationTarget', target),
          }}
        >
          Add a target
        </DialogButton>
      )}
      <DialogButton
        dialog={{
          title: 'Add a notification',
          fields: {
            target: {
              label: 'Target',
              about: 'The name or the ARN of a target that an operator has added',
            },
            event: {
              label: 'Events',
              choices: [
                's3:ObjectCreated:*',
                's3:ObjectRemoved:*',
                's3:ObjectTagging:*',
                's3:LifecycleExpiration:*',
                's3:Replication:*',
              ],
            },
            prefix: PREFIX,
          },
          action: 'Add',
          run: ({ target, event, prefix }) => {
            const filter =
              prefix &&
              xml('Filter', [
                xml('S3Key', [xml('FilterRule', [xml('Name', 'prefix'), xml('Value', prefix)])]),
              ]);
            const arn = target.startsWith('arn:')
              ? target
              : `arn:aws:sqs:${region}:${accountId}:${target}`;
            const rule = xml('QueueConfiguration', [
              xml('Id', `notify-${randomHex(2)}`),
              xml('Queue', arn),
              xml('Event', event),
              filter,
            ]);
            return changeRules(bucket, 'notification', (rules) => [...rules, rule]);
          },
        }}
      >
        Add a rule
      </DialogButton>
    </>
  );
  return (
    <Section title="Notifications" about="Tells other systems about changes." actions={buttons}>
      <RuleList
        bucket={bucket}
        setting="notification"
        empty="Nobody hears of changes to this bucket."
      />
    </Section>
  );
}
