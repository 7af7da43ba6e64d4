import { gunzipSync } from 'node:zlib';

import { AuditTrail, TRAIL_NAME, trailDocuments } from '../../src/reports/audit-trail';
import type { TrailSettings } from '../../src/reports/audit-trail';
import { verifyTrail } from '../../src/reports/trail-chain';
import { openReports, served, signal, TARGET } from './report-harness';

const CHANGE = served('PUT ?policy', {
  operation: 'PutBucketPolicy',
  notes: { document: Buffer.from('the policy') },
});
const REQUESTS = [CHANGE, served('PUT /k', { operation: 'PutObject' }), served('GET /k')];

/** Each request gets a file. The first attempt to deliver it fails. */
async function record(dataEvents: TrailSettings['dataEvents']) {
  const { s3, reports, bucket, delivered } = await openReports();
  const { settings, anchors } = trailDocuments(s3.context);
  await settings.update(TRAIL_NAME, () => ({
    trailId: 't',
    destination: { bucket: bucket(TARGET) },
    dataEvents,
  }));
  const trail = new AuditTrail(reports, 0);
  for (const request of REQUESTS) {
    trail.record(request);
    s3.viewAgeMs = 60_000;
    await trail.flush(AbortSignal.abort());
    s3.viewAgeMs = 0;
    await trail.flush(signal);
  }
  const files = [...(await delivered()).values()].map((bytes) => gunzipSync(bytes).toString());
  return { files, verify: (texts: string[]) => verifyTrail(Object.entries(texts), anchors.all()) };
}

it.each([
  ['none', 1],
  ['writes', 2],
  ['all', 3],
] as const)('with data events "%s" has %i events', async (dataEvents, events) => {
  const { files, verify } = await record(dataEvents);
  expect(verify([...files.toReversed(), ...files])).toEqual({ events, problems: [] });
  expect(JSON.parse(files[0]!)).toMatchObject({
    Records: [
      {
        eventName: 'PutBucketPolicy',
        eventCategory: 'Management',
        readOnly: false,
        userIdentity: { type: 'Root' },
        requestParameters: { document: 'the policy' },
      },
    ],
  });
});

it.each([0, 1, 2])('shows that file %i is missing, changed or forged', async (index) => {
  const { files, verify } = await record('all');
  const file = files[index]!;
  expect(verify(files.toSpliced(index, 1)).problems).toEqual([
    expect.stringMatching(`^file ${index + 1} .* is missing`),
  ]);
  expect(verify(files.with(index, file.replace('192.0.2.3', '192.0.2.4'))).problems).toEqual([
    `${index} was changed`,
  ]);
  expect(verify([...files, file.replace('gateway-', 'other-')]).problems).toContain(
    'the cluster has no record of 3',
  );
});
