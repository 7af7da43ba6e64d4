import { Code, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';

import { admin, useAdmin } from '../api/admin';
import { requireUnchanged } from '../api/call';
import { readSetting, writeSetting } from '../api/s3';
import { useUser } from '../api/session';
import { elementsAt, serialize, textAt, xml } from '../api/xml';
import { DialogButton } from '../parts/dialog';
import { bytes, counted } from '../parts/format';
import { Empty, Loaded, Section } from '../parts/layout';
import { policyOf } from '../parts/policy-editor';
import { Name, State } from '../parts/text';
import { replaceSetting, useSetting } from './use-setting';

export interface OfBucket {
  readonly bucket: string;
}

const GIB = 2 ** 30;
const UNITS = ['Days', 'Years'];
export const LOCK_MODES = [
  { value: 'GOVERNANCE', label: 'Governance: users with a special permission can lift it' },
  { value: 'COMPLIANCE', label: 'Compliance: nobody can lift it, not even the root' },
];

export function setVersioning(bucket: string, status: string) {
  return writeSetting(
    { bucket },
    'versioning',
    xml('VersioningConfiguration', [xml('Status', status)]),
  );
}

export function Versioning({ bucket }: OfBucket) {
  const query = useSetting({ bucket }, 'versioning');
  const status = textAt(query.data, 'Status');
  const isOn = status === 'Enabled';
  const button = query.isSuccess && (
    <DialogButton
      dialog={{
        title: isOn ? 'Suspend versioning' : 'Enable versioning',
        text: isOn
          ? 'The versions so far stay. What is written from now on is lost when it is overwritten or deleted.'
          : 'Overwrites and deletions then keep the older version. You can suspend this, but not turn it off.',
        action: isOn ? 'Suspend' : 'Enable',
        isDangerous: isOn,
        run: () => setVersioning(bucket, isOn ? 'Suspended' : 'Enabled'),
      }}
    />
  );
  return (
    <Section title="Versioning" about="Keeps what is overwritten or deleted." actions={button}>
      <Loaded query={query}>
        {() => <State tone={isOn ? 'good' : 'muted'}>{status || 'Off'}</State>}
      </Loaded>
    </Section>
  );
}

/** Reads a retention period with its unit, because a year is not always 365 days. */
function periodAt(root: Element | null | undefined, path: string) {
  const unit = textAt(root, `${path}/Years`) ? 'Years' : 'Days';
  const count = textAt(root, `${path}/${unit}`);
  return { unit, count, text: counted(Number(count), unit === 'Years' ? 'year' : 'day') };
}

export function ObjectLock({ bucket }: OfBucket) {
  const query = useSetting({ bucket }, 'object-lock');
  const mode = textAt(query.data, 'Rule/DefaultRetention/Mode');
  const period = periodAt(query.data, 'Rule/DefaultRetention');
  const hold = periodAt(query.data, 'Rule/DefaultRetention/DefaultEventHold');
  const button = query.isSuccess && (
    <DialogButton
      dialog={{
        title: 'Set Object Lock',
        text: 'Object Lock needs versioning, and cannot be turned off again. A default applies to new versions.',
        fields: {
          mode: {
            label: 'Default retention',
            choices: [{ value: '', label: 'None' }, ...LOCK_MODES],
            initial: mode,
          },
          period: { label: 'Period', type: 'number', initial: period.count, isOptional: true },
          unit: { label: 'Unit of the period', choices: UNITS, initial: period.unit },
          hold: {
            label: 'Event hold: period after its release',
            type: 'number',
            initial: hold.count,
            isOptional: true,
          },
          holdUnit: { label: 'Unit of the event hold', choices: UNITS, initial: hold.unit },
        },
        action: 'Save',
        run: (values) => {
          const rule =
            values.mode &&
            xml('Rule', [
              xml('DefaultRetention', [
                xml('Mode', values.mode),
                xml(values.unit, values.period),
                values.hold && xml('DefaultEventHold', [xml(values.holdUnit, values.hold)]),
              ]),
            ]);
          return replaceSetting(
            { bucket },
            'object-lock',
            query.data,
            xml('ObjectLockConfiguration', [xml('ObjectLockEnabled', 'Enabled'), rule]),
          );
        },
      }}
    />
  );
  const ends = [
    period.count && `for ${period.text}`,
    hold.count && `until ${hold.text} after an event`,
  ];
  const retention = mode
    ? `${mode.toLowerCase()} ${ends.filter(Boolean).join(' and ')}`
    : 'no default retention';
  return (
    <Section title="Object Lock" about="Protects versions from deletion." actions={button}>
      <Loaded query={query}>
        {(lock) => (
          <State tone={lock === null ? 'muted' : 'good'}>
            {lock === null ? 'Off' : `Enabled, ${retention}`}
          </State>
        )}
      </Loaded>
    </Section>
  );
}

export function Encryption({ bucket }: OfBucket) {
  const query = useSetting({ bucket }, 'encryption');
  const [algorithm = '', key = ''] = ['SSEAlgorithm', 'KMSMasterKeyID'].map((name) =>
    textAt(query.data, `Rule/ApplyServerSideEncryptionByDefault/${name}`),
  );
  const kinds = [
    { value: 'AES256', label: 'With keys of the cluster (SSE-S3)' },
    { value: 'aws:kms', label: 'With a KMS key (SSE-KMS)' },
    { value: 'aws:kms:dsse', label: 'With a KMS key, twice (DSSE-KMS)' },
  ];
  const others = elementsAt(query.data, 'Rule')
    .flatMap((rule) => [...rule.children])
    .filter(({ localName }) => !localName.startsWith('Apply'));
  const button = query.isSuccess && (
    <DialogButton
      dialog={{
        title: 'Set encryption',
        fields: {
          algorithm: { label: 'New objects are encrypted', choices: kinds, initial: algorithm },
          key: {
            label: 'KMS key',
            about: 'Its id, ARN or alias. Default: the managed key.',
            initial: key,
            isOptional: true,
          },
        },
        action: 'Save',
        run: (values) => {
          const keyId = values.algorithm === 'AES256' ? '' : values.key;
          const chosen = xml('ApplyServerSideEncryptionByDefault', [
            xml('SSEAlgorithm', values.algorithm),
            xml('KMSMasterKeyID', keyId),
          ]);
          return replaceSetting(
            { bucket },
            'encryption',
            query.data,
            xml('ServerSideEncryptionConfiguration', [
              xml('Rule', [chosen, ...others.map(serialize)]),
            ]),
          );
        },
      }}
    />
  );
  return (
    <Section title="Encryption" about="The default for new objects." actions={button}>
      <Loaded query={query}>
        {() => (
          <Text size="sm">
            {kinds.find(({ value }) => value === algorithm)?.label ?? 'None'} <Name>{key}</Name>
          </Text>
        )}
      </Loaded>
    </Section>
  );
}

export function Quota({ bucket }: OfBucket) {
  const query = useAdmin('AuditBuckets', { names: [bucket] });
  const { bytes: sizeMax, versions: versionsMax } = query.data?.[0]?.quota ?? {};
  const button = query.isSuccess && (
    <DialogButton
      dialog={{
        title: 'Set the quota',
        text: 'Leave both empty to remove the quota.',
        fields: {
          size: {
            label: 'Size in GiB',
            type: 'number',
            initial: sizeMax === undefined ? '' : `${sizeMax / GIB}`,
            isOptional: true,
          },
          versions: {
            label: 'Versions',
            type: 'number',
            initial: `${versionsMax ?? ''}`,
            isOptional: true,
          },
        },
        action: 'Save',
        run: async ({ size, versions }) => {
          const now = (await admin('AuditBuckets', { names: [bucket] }))[0]?.quota;
          requireUnchanged('quota', now?.bytes === sizeMax && now?.versions === versionsMax);
          if (!size && !versions) return admin('RemoveQuota', { name: bucket });
          return admin('SetQuota', {
            name: bucket,
            bytes: size ? Math.round(Number(size) * GIB) : undefined,
            versions: versions ? Number(versions) : undefined,
          });
        },
      }}
    />
  );
  const limits = [
    sizeMax !== undefined && bytes(sizeMax),
    versionsMax !== undefined && counted(versionsMax, 'version'),
  ].filter(Boolean);
  return (
    <Section title="Quota" about="Only operators set it." actions={button}>
      <Loaded query={query}>
        {([audited]) => (
          <Text size="sm">
            {bytes(audited?.usage.bytes ?? 0)} in {counted(audited?.usage.versions ?? 0, 'version')}
            ; {limits.length === 0 ? 'no limit' : `at most ${limits.join(' and ')}`}
          </Text>
        )}
      </Loaded>
    </Section>
  );
}

export function Policy({ bucket }: OfBucket) {
  const { accountId } = useUser();
  const query = useQuery({
    queryKey: ['policy', bucket],
    queryFn: () => readSetting({ bucket }, 'policy'),
  });
  const text = query.data && JSON.stringify(JSON.parse(query.data), null, 2);
  const example = policyOf({
    Effect: 'Allow',
    Principal: { AWS: accountId },
    Action: 's3:GetObject',
    Resource: `arn:aws:s3:::${bucket}/*`,
  });
  const replace = async (policy: string | null) => {
    requireUnchanged('policy', (await readSetting({ bucket }, 'policy')) === query.data);
    return writeSetting({ bucket }, 'policy', policy);
  };
  const buttons = query.isSuccess && (
    <>
      <DialogButton
        dialog={{
          title: 'Edit the policy',
          fields: {
            policy: { label: 'Bucket policy', type: 'policy', initial: text ?? example, bucket },
          },
          action: 'Save',
          run: ({ policy }) => replace(policy),
        }}
      />
      {text && (
        <DialogButton
          dialog={{
            title: 'Remove the policy',
            text: 'What it allows and what it denies both end.',
            action: 'Remove',
            isDangerous: true,
            run: () => replace(null),
          }}
        />
      )}
    </>
  );
  return (
    <Section title="Policy" about="Who else may use the bucket." actions={buttons}>
      <Loaded query={query}>
        {() =>
          text ? (
            <PolicyText text={text} />
          ) : (
            <Empty>There is none, so only the policies of your account decide.</Empty>
          )
        }
      </Loaded>
    </Section>
  );
}

export function PolicyText({ text }: { readonly text: string }) {
  return (
    <Code block style={{ whiteSpace: 'pre-wrap' }}>
      {text.split('\n').map((line, at) => (
        <div key={at}>
          <Name>{line}</Name>
        </div>
      ))}
    </Code>
  );
}
