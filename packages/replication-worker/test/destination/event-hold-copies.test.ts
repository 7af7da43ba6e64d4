import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

import { systemClock, systemNetwork } from '@azimuth/common';
import { plainAttributes } from '@azimuth/records';
import type { Retention, VersionHead, VersionLock } from '@azimuth/records';
import { changeRetention, DAY_MS, textOf } from '@azimuth/s3-protocol';

import type { Destination, VersionContent } from '../../src/destination/destination';
import { openDestination } from '../../src/destination/open-destination';

const { signal } = new AbortController();
const EMPTY: VersionContent = { parts: null, read: () => ({ readInto: () => Promise.resolve() }) };
const EMPTY_LISTING = '<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>';
const HELD: Retention = {
  mode: 'COMPLIANCE',
  untilMs: 0,
  eventHold: { isOn: true, unit: 'Days', count: 10, changedMs: 1 },
};

/** The lock of the only copy. */
let copy: { legalHold: string; untilMs: number };
let responseTo: (retention: string) => readonly [status: number, code: string];
let destination: Destination;

/** A fake S3 store that supports Object Lock, but not event holds. */
const store = createServer((request, response) => {
  void text(request).then((body) => {
    const { method, url = '', headers } = request;
    const isRetention = method === 'PUT' && url.includes('retention');
    const [status, code] = isRetention ? responseTo(body) : [200, ''];
    if (isRetention && status === 200) copy.untilMs = Date.parse(textOf(body, 'RetainUntilDate'));
    else if (url.includes('legal-hold')) copy.legalHold = textOf(body, 'Status');
    else if (method === 'PUT' && !url.includes('?')) {
      copy = {
        legalHold: String(headers['x-amz-object-lock-legal-hold']),
        untilMs: Date.parse(String(headers['x-amz-object-lock-retain-until-date'])),
      };
    }
    const document = url.includes('versions') ? EMPTY_LISTING : `<Code>${code}</Code>`;
    response.writeHead(status, { 'x-amz-version-id': '1' }).end(document);
  });
});

beforeAll(async () => {
  await once(store.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(store.address() as AddressInfo).port}`;
  const target = {
    endpoint,
    region: 'there',
    kind: 's3',
    accessKey: 'a',
    sealedSecretKey: '',
  } as const;
  destination = openDestination(
    { bucket: 'photos', target, secretKey: 's', region: 'here' },
    { network: systemNetwork, clock: systemClock },
  );
});

afterAll(() => {
  destination.close();
  store.close();
});

function headOf(lock: VersionLock): VersionHead {
  const version = { key: 'k', versionId: 'v', sizeBytes: 0, partsCount: 0, checksum: null };
  const replication = { photos: { rule: 'r', status: 'PENDING', copyIds: ['1'] } } as const;
  const etag = 'd41d8cd98f00b204e9800998ecf8427e';
  const order = { sequence: 1, isDeleteMarker: false, lastModifiedMs: 0 };
  return { ...plainAttributes('me'), ...version, ...order, etag, replication, ...lock };
}

const put = (lock: VersionLock) => destination.putVersion(headOf(lock), EMPTY, signal);
const change = (lock: VersionLock) => destination.putAttributes(headOf(lock), signal);
const released = () => changeRetention(HELD, undefined, true, Date.now() + DAY_MS)!;

describe.each([
  [200, ''],
  [400, 'MalformedXML'],
  [501, 'NotImplemented'],
])('O-34: in a store that responds to an event hold with %d %s', (status, code) => {
  beforeEach(() => {
    responseTo = (retention) => (retention.includes('EventHold') ? [status, code] : [200, '']);
  });

  it('a copy is on hold as long as its source, and then until the same date', async () => {
    await put({ retention: HELD });
    expect(copy.legalHold).toBe('ON');
    const retention = released();
    await change({ retention });
    expect(copy).toEqual({ legalHold: 'OFF', untilMs: retention.untilMs });
  });

  it('a later hold brings a date too, and outlasts the release of a legal hold', async () => {
    await put({});
    const startMs = Date.now();
    await change({ retention: HELD, legalHold: { here: 2 } });
    expect(copy.legalHold).toBe('ON');
    expect(copy.untilMs).toBeGreaterThanOrEqual(startMs + 10 * DAY_MS);
  });
});

it('O-34: a release ends no legal hold of the source, and none before the copy has its date', async () => {
  await put({ retention: HELD });
  responseTo = () => [200, ''];
  await change({ retention: released(), legalHold: { here: 1 } });
  expect(copy.legalHold).toBe('ON');
  responseTo = () => [403, 'AccessDenied'];
  await expect(change({ retention: released(), legalHold: { here: 2 } })).rejects.toThrow(
    'DstPutRetentionNotPermitted',
  );
  expect(copy.legalHold).toBe('ON');
});
