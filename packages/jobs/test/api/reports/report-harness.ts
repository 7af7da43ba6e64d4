import { silentLogger, systemFiles } from '@azimuth/common';
import type { ReportContext } from '@azimuth/jobs';
import { Registry } from 'prom-client';

import { ErrorBoundary } from '../../../../gateway/src/http/error-boundary';
import { BUCKET, documentOf, Harness, STRANGER, texts } from '../../../../gateway/test/s3/harness';
import type { Call } from '../../../../gateway/test/s3/harness';

export const TARGET = 'target';
export const { signal } = new AbortController();

/** Two accounts, and two buckets of the first. */
export async function openReports(strangersEmail = '') {
  const s3 = await Harness.create();
  const { accountId, canonicalId, displayName } = STRANGER;
  const record = {
    accountId,
    canonicalId,
    displayName,
    email: strangersEmail,
    createdMs: 0,
    isDeclared: false,
    publicAccessBlock: null,
  };
  await s3.metadata.root('CommitIdentities', {
    expectedRevision: 0,
    changes: [{ kind: 'account', name: accountId, record }],
  });
  for (const name of [BUCKET, TARGET]) await s3.bucket(name);
  const counts = { delivered: 0, failed: 0, dropped: 0 };
  const reports: ReportContext = {
    context: s3.context,
    nodeId: 'gateway',
    files: systemFiles,
    hostId: 'HOST',
    logger: silentLogger,
    boundary: new ErrorBoundary(silentLogger, new Registry()),
    count: (_report, outcome, amount = 1) => (counts[outcome] += amount),
  };
  const succeed = async (name: string, call: Call): Promise<void> =>
    expect((await s3.send(name, call)).message).toBeNull();
  /** The objects of the target, by key. */
  const delivered = async (): Promise<Map<string, Buffer>> => {
    const keys = texts(
      documentOf(await s3.send('ListObjectsV2', { bucket: TARGET })),
      'Contents',
      'Key',
    );
    return new Map(
      await Promise.all(
        keys.map(async (key) => [key, (await s3.get(key, { bucket: TARGET })).bytes] as const),
      ),
    );
  };
  return {
    s3,
    reports,
    counts,
    succeed,
    delivered,
    bucket: (name = BUCKET) => s3.context.view.knownBucket(name)!,
  };
}
