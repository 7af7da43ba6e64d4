import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { AuditTrail, findStops, TRAIL_NAME, trailDocuments, verifyTrail } from '@azimuth/jobs';
import type { TrailSettings } from '@azimuth/jobs';

import { OWNER, signal, STRANGER } from '../../../objects/test/object-fixture';
import { openReports, served, TARGET } from './report-fixture';

const CHANGE = served('PUT ?policy', {
  operation: 'PutBucketPolicy',
  notes: { document: Buffer.from('the policy') },
});
const REQUESTS = [CHANGE, served('PUT /k', { operation: 'PutObject' }), served('GET /k')];

async function open(dataEvents: TrailSettings['dataEvents']) {
  const at = await openReports();
  const { settings, anchors } = trailDocuments(at.store.context);
  const destination = { bucket: at.bucket(TARGET) };
  const setProbe = (probe: number) =>
    settings.update(TRAIL_NAME, () => ({ trailId: 't', destination, dataEvents, probe }));
  await setProbe(1);
  return { ...at, anchors, setProbe, trail: new AuditTrail(at.reports, 0) };
}

/** Records requests, each in its own trail file whose first delivery attempt fails. */
async function record(dataEvents: TrailSettings['dataEvents']) {
  const { store, delivered, anchors, trail } = await open(dataEvents);
  for (const request of REQUESTS) {
    trail.record(request);
    store.viewAgeMs = 60_000;
    await trail.flush(AbortSignal.abort());
    store.viewAgeMs = 0;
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
  expect(await verify([...files.toReversed(), ...files])).toEqual({ events, problems: [] });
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
  expect((await verify(files.toSpliced(index, 1))).problems).toEqual([
    expect.stringMatching(`^file ${index + 1} .* is missing`),
  ]);
  expect(
    (await verify(files.with(index, file.replace('192.0.2.3', '192.0.2.4')))).problems,
  ).toEqual([`${index} was changed`]);
  expect((await verify([...files, file.replace('gateway-', 'other-')])).problems).toContain(
    'the cluster has no record of 3',
  );
});

it('keeps the events of one account while another floods it', async () => {
  const { trail, counts } = await open('all');
  const flood = { ...CHANGE, principal: STRANGER, notes: { document: Buffer.alloc(20_000, 'x') } };
  while (counts.dropped === 0) trail.record(flood);
  trail.record({ ...flood, principal: OWNER });
  expect(counts.dropped).toBe(1);
});

it('shows that it has stopped, until its gateway delivers again', async () => {
  const { store, reports, anchors, setProbe, trail } = await open('none');
  const stopsAfter = async (probe: number, running: AuditTrail | null) => {
    await store.advance(1_000);
    await setProbe(probe);
    await running?.flush(signal);
    return findStops(anchors.all(), probe).join();
  };
  expect(await stopsAfter(2, null)).toContain('no gateway writes it');
  expect(await stopsAfter(3, trail)).toBe('');
  expect(await stopsAfter(4, null)).toMatch(/^chain gateway-\w+ has stopped/);
  const restarted = new AuditTrail(reports, 0);
  expect(await stopsAfter(5, restarted)).toBe('');
  await store.deleteBucket(TARGET);
  restarted.record(CHANGE);
  expect(await stopsAfter(6, restarted)).toContain('has stopped');
});

it('writes nothing among the files of the server, and keeps the events', async () => {
  const { reports, counts, setProbe } = await open('none');
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-trail-'));
  await trailDocuments(reports.context).settings.update(TRAIL_NAME, (old) => ({
    ...old!,
    destination: { directory },
  }));
  const trail = new AuditTrail({ ...reports, isReservedPath: () => true }, 0);
  trail.record(CHANGE);
  await trail.flush(signal);
  expect(readdirSync(directory)).toEqual([]);
  rmSync(directory, { recursive: true });
  await setProbe(2);
  await trail.flush(signal);
  expect(counts).toEqual({ failed: 1, delivered: 1, dropped: 0 });
});

it('delivers each call of the outbox through one gateway, and reports an overflow', async () => {
  const { store, reports, delivered, anchors, trail } = await open('none');
  const parameters = { key: 'k'.repeat(50_000) };
  const call = { operation: 'PurgeKey', parameters, sourceIp: undefined, errorCode: undefined };
  for (const timeMs of [1, 2, 3]) await trailDocuments(store.context).outbox.add(call, timeMs);
  await Promise.all([trail, new AuditTrail(reports, 0)].map((each) => each.flush(signal)));

  const files = [...(await delivered()).values()].map((bytes) => gunzipSync(bytes).toString());
  expect(await verifyTrail(Object.entries(files), anchors.all())).toEqual({
    events: 2,
    problems: [expect.stringContaining('dropped')],
  });
});

it('keeps a call in the outbox until a gateway has delivered it', async () => {
  const { store, reports, delivered, trail } = await open('none');
  const { outbox } = trailDocuments(store.context);
  const call = { operation: 'PurgeKey', parameters: {}, sourceIp: undefined, errorCode: undefined };
  await outbox.add(call, 1);
  const crashedAtMs = store.context.clock.wallMs() - 60_000;
  await outbox.claim(crashedAtMs);

  store.viewAgeMs = 60_000;
  await trail.flush(AbortSignal.abort());
  store.viewAgeMs = 0;
  await new AuditTrail(reports, 0).flush(signal);
  expect((await delivered()).size).toBe(0);

  await trail.flush(signal);
  expect((await delivered()).size).toBe(1);
  expect(await outbox.claim(Infinity)).toBeNull();
});

it('writes no file for the probe of a verification', async () => {
  const { store, delivered, trail } = await open('all');
  const operation = 'ProbeAuditTrail';
  const call = { operation, parameters: {}, sourceIp: undefined, errorCode: undefined };
  trail.record(served('PUT ?policy', { operation }));
  await trailDocuments(store.context).outbox.add(call, 1);
  await trail.flush(signal);
  expect((await delivered()).size).toBe(0);
});
