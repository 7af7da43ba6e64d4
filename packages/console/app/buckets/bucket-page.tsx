import { SimpleGrid, Stack, Tabs, Text } from '@mantine/core';
import { useLocation } from 'wouter';

import { useAdmin } from '../api/admin';
import { sentence } from '../api/call';
import { s3 } from '../api/s3';
import { useIsOperator } from '../api/session';
import { HistoryTab } from '../history/history-tab';
import { RecoveryWindow } from '../history/recovery-window';
import { ObjectBrowser } from '../objects/object-browser';
import { DialogButton } from '../parts/dialog';
import { Loaded, Page, Section } from '../parts/layout';
import { Notice, Sentence } from '../parts/text';
import { Encryption, ObjectLock, Policy, Quota, Versioning } from './protection-settings';
import { Lifecycle, Notifications, Replication } from './rule-settings';

export function BucketPage({
  bucket,
  tab = 'objects',
}: {
  readonly bucket: string;
  readonly tab: string | undefined;
}) {
  const [, navigate] = useLocation();
  const isOperator = useIsOperator();
  const open = (chosen: string | null): void =>
    navigate(`/buckets/${bucket}${chosen === 'objects' ? '' : `/${chosen ?? ''}`}`);
  return (
    <Page title={bucket}>
      <Tabs value={tab} onChange={open} keepMounted={false}>
        <Tabs.List mb="md">
          <Tabs.Tab value="objects">Objects</Tabs.Tab>
          <Tabs.Tab value="history">History</Tabs.Tab>
          <Tabs.Tab value="settings">Settings</Tabs.Tab>
          {isOperator && <Tabs.Tab value="audit">Audit</Tabs.Tab>}
        </Tabs.List>
        <Text className="no-tab">There is no such tab.</Text>
        <Tabs.Panel value="objects">
          <ObjectBrowser bucket={bucket} />
        </Tabs.Panel>
        <Tabs.Panel value="history">
          <HistoryTab bucket={bucket} />
        </Tabs.Panel>
        <Tabs.Panel value="settings">
          <Stack>
            <SimpleGrid cols={{ base: 1, md: 2 }}>
              <Versioning bucket={bucket} />
              <ObjectLock bucket={bucket} />
              <Encryption bucket={bucket} />
              {isOperator && <Quota bucket={bucket} />}
            </SimpleGrid>
            {isOperator && <RecoveryWindow bucket={bucket} />}
            <Lifecycle bucket={bucket} />
            <Replication bucket={bucket} />
            <Notifications bucket={bucket} />
            <Policy bucket={bucket} />
            <Section
              title="Deletion"
              about="Only an empty bucket can be deleted."
              actions={
                <DialogButton
                  dialog={{
                    title: 'Delete the bucket',
                    text: `The settings of ${bucket} are lost, and another account can take its name.`,
                    action: 'Delete',
                    isDangerous: true,
                    run: () => s3('DELETE', { bucket }).then(() => navigate('/buckets')),
                  }}
                />
              }
            >
              {null}
            </Section>
          </Stack>
        </Tabs.Panel>
        <Tabs.Panel value="audit">
          <Audit bucket={bucket} />
        </Tabs.Panel>
      </Tabs>
    </Page>
  );
}

const TONES = { critical: 'bad', high: 'bad', medium: 'warn', low: 'muted' } as const;

function Audit({ bucket }: { readonly bucket: string }) {
  return (
    <Stack>
      <Loaded query={useAdmin('AuditBuckets', { names: [bucket] })}>
        {([audited]) => (
          <>
            {audited?.findings.length === 0 && (
              <Notice tone="good" title="The audit finds nothing to fix." />
            )}
            {audited?.findings.map(({ check, severity, problem, mend }) => (
              <Notice
                key={check + problem}
                tone={TONES[severity]}
                title={<Sentence>{sentence(`${severity} risk: ${problem}`)}</Sentence>}
              >
                <Text size="sm">
                  Remedy: <Sentence>{`\`${mend}\``}</Sentence>
                </Text>
              </Notice>
            ))}
          </>
        )}
      </Loaded>
    </Stack>
  );
}
