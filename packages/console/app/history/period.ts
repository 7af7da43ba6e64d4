import type { ResultOf } from '@azimuth/admin';
import { keepPreviousData, useQuery } from '@tanstack/react-query';

import { admin } from '../api/admin';
import { listPage } from '../api/s3';
import { useIsOperator } from '../api/session';

const HOUR_MS = 3_600_000;
const NO_HISTORY = /neither versioning nor a recovery window/;
const CREATION = /before the creation of the bucket, at (\S+Z)/;

/** The selectable history periods. Each value is a number of hours. */
export const PERIODS = [
  { value: '1', label: 'The last hour' },
  { value: '24', label: 'The last 24 hours' },
  { value: '168', label: 'The last 7 days' },
  { value: '720', label: 'The last 30 days' },
];

export type History = ResultOf<'GetBucketHistory'>;

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
  /** The bucket's overwrite and delete statistics. Null unless the user is an operator. */
  readonly history: History | null;
}

/** Queries the last `hours`, clipped to the bucket's lifetime. Null if it keeps no history. */
export function usePeriod(bucket: string, hours: number) {
  const isOperator = useIsOperator();
  const read = async (): Promise<Period> => {
    const sinceMs = Date.now() - hours * HOUR_MS;
    const since = new Date(sinceMs).toISOString();
    const history = isOperator ? await admin('GetBucketHistory', { bucket, since }) : null;
    const fromMs = Math.max(sinceMs, history?.createdMs ?? (await firstTime(bucket, since)));
    return { fromMs, untilMs: history?.untilMs ?? Date.now(), history };
  };
  return useQuery({
    queryKey: ['period', bucket, hours, isOperator],
    queryFn: () =>
      read().catch((error: unknown) => {
        if (NO_HISTORY.test(String(error))) return null;
        throw error;
      }),
    placeholderData: keepPreviousData,
  });
}

/**
 * Returns the later of `at` and the bucket's creation time, in epoch ms. Probes with a
 * point-in-time listing, because S3 does not expose recovery windows and ListBuckets may be denied.
 */
function firstTime(bucket: string, at: string): Promise<number> {
  const listing = { bucket, at, prefix: '', hasFolders: false, hasVersions: false, limit: 1 };
  return listPage(listing, {}).then(
    () => Date.parse(at),
    (error: unknown) => {
      const created = CREATION.exec(String(error))?.[1];
      if (created === undefined) throw error;
      return Date.parse(created);
    },
  );
}
