import { scanSnapshot } from '@azimuth/cluster-client';
import { silentLogger, systemFiles, systemNetwork, throwUncaught } from '@azimuth/common';
import { accountDirectory, PolicyAuthorizer } from '@azimuth/iam';
import { Targets } from '@azimuth/jobs';
import { parseRequestHead } from '@azimuth/s3-protocol';

import {
  BUCKET,
  ObjectFixture,
  OWNER,
  signal,
  STRANGER,
} from '../../../objects/test/object-fixture';
import type { ReportContext } from '../../src/reports/report-context';
import type { ServedRequest } from '../../src/reports/served-request';

export const TARGET = 'target';

/** Two accounts, and two buckets of the first. */
export async function openReports() {
  const store = await ObjectFixture.open();
  const { metadata, view, region } = store.context;
  const { accountId, canonicalId, displayName } = STRANGER;
  const record = {
    accountId,
    canonicalId,
    displayName,
    email: '',
    createdMs: 0,
    isDeclared: false,
    publicAccessBlock: null,
  };
  await metadata.root('CommitIdentities', {
    expectedRevision: 0,
    changes: [{ kind: 'account', name: accountId, record }],
  });
  await store.createBucket(TARGET);
  const accounts = accountDirectory(view, OWNER);
  const authorizer = new PolicyAuthorizer({ view, accounts, region });
  const counts = { delivered: 0, failed: 0, dropped: 0 };
  const reports: ReportContext = {
    context: {
      ...store.context,
      accounts,
      authorizer,
      targets: new Targets({ ...store.context, network: systemNetwork }),
    },
    nodeId: 'gateway',
    files: systemFiles,
    hostId: 'HOST',
    logger: silentLogger,
    boundary: { report: (_scope, error) => throwUncaught(error as Error) },
    count: (_report, outcome, amount = 1) => (counts[outcome] += amount),
  };
  /** The objects of the target, by key. */
  const delivered = async (): Promise<Map<string, Buffer>> => {
    const keys: string[] = [];
    const { bucketId } = store.bucket(TARGET);
    for await (const { versions } of scanSnapshot(
      store.context,
      { bucketId, prefix: '' },
      signal,
    )) {
      keys.push(...versions.map(({ key }) => key));
    }
    const objects = new Map<string, Buffer>();
    for (const key of keys.sort())
      objects.set(key, (await store.get(key, { bucket: TARGET })).bytes);
    return objects;
  };
  return { store, reports, counts, delivered, bucket: (name = BUCKET) => store.bucket(name) };
}

export function served(
  line: string,
  change: Partial<ServedRequest> = {},
  headers: string[] = [],
): ServedRequest {
  const [method = '', path = ''] = line.split(' ');
  const url = `/${BUCKET}${path}`;
  return {
    request: { url, httpVersion: '1.1' },
    requestId: 'ID',
    head: parseRequestHead({ method, url, rawHeaders: ['Host', 's3.test', ...headers] }, []),
    operation: 'GetObject',
    principal: OWNER,
    signature: { version: 'AWS4-HMAC-SHA256', type: 'REST-HEADER', ageMs: 0, contentSha256: '' },
    client: { sourceIp: '192.0.2.3' },
    notes: {},
    result: { status: 200 },
    durationMs: 7,
    turnAroundMs: 3,
    receivedBytes: 0,
    sentBytes: 0,
    ...change,
  };
}
