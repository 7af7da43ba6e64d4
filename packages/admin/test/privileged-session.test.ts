import { silentLogger } from '@azimuth/common';
import { trailDocuments } from '@azimuth/jobs';

import { PrivilegedSession } from '../src/api/privileged-session';
import { makeCluster } from './memory-cluster';

it('audits each change from the start of the trail to its end, without secrets', async () => {
  const { cluster } = await makeCluster();
  const admin = new PrivilegedSession(cluster, { sourceIp: '192.0.2.1', logger: silentLogger });
  await admin.call('AddZone', { zone: 'before' });
  await admin.call('SetAuditTrail', { directory: '/trail', bucket: undefined });
  await admin.call('ListJobs', {});
  await admin.call('SetNotificationTarget', { name: 'hook', url: 'https://hook.test/canary' });
  await expect(admin.call('AddZone', { zone: 'A b' })).rejects.toThrow();
  await admin.call('RemoveAuditTrail', {});
  await admin.call('AddZone', { zone: 'after' });

  const calls = (await trailDocuments(cluster).outbox.claim(0))?.calls;
  expect(calls).toMatchObject([
    { operation: 'SetAuditTrail', sourceIp: '192.0.2.1' },
    { operation: 'SetNotificationTarget', parameters: { name: 'hook' } },
    { operation: 'AddZone', errorCode: 'INVALID_ARGUMENT' },
    { operation: 'RemoveAuditTrail' },
  ]);
  expect(JSON.stringify(calls)).not.toContain('canary');
});
