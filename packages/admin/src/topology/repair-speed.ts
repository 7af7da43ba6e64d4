import { sendHttp } from '@azimuth/common';
import type { Clock, NetworkContext } from '@azimuth/common';

const SCRAPE_TIMEOUT_MS = 3_000;
const REBUILT_BYTES = /^azimuth_curator_bytes_rebuilt_total(?:\{[^}]*\})? (\S+)$/m;

/** Reads a process's metrics page; null if it does not respond. Injectable for tests. */
export type ReadMetrics = (adminUrl: string) => Promise<string | null>;

/**
 * Measures how many shard bytes the curators rebuild per second, from their metrics at two times.
 * Null when they rebuilt nothing: an idle cluster does not show its possible speed.
 */
export async function measureRepairSpeed(
  adminUrls: readonly string[],
  seconds: number,
  { clock, readMetrics }: { readonly clock: Clock; readonly readMetrics: ReadMetrics },
): Promise<number | null> {
  const before = await rebuiltBytes(adminUrls, readMetrics);
  const startedMs = clock.monotonicMs();
  await clock.sleep(seconds * 1_000);
  const after = await rebuiltBytes(adminUrls, readMetrics);
  const elapsedSeconds = (clock.monotonicMs() - startedMs) / 1_000;
  let bytes = 0;
  for (const [url, now] of after) {
    const then = before.get(url);
    if (then !== undefined && now > then) bytes += now - then;
  }
  return bytes === 0 ? null : bytes / elapsedSeconds;
}

async function rebuiltBytes(
  adminUrls: readonly string[],
  readMetrics: ReadMetrics,
): Promise<ReadonlyMap<string, number>> {
  const pages = await Promise.all(
    adminUrls.map(async (url) => ({ url, text: await readMetrics(url) })),
  );
  return new Map(
    pages.flatMap(({ url, text }) => {
      const value = Number(REBUILT_BYTES.exec(text ?? '')?.[1] ?? Number.NaN);
      return Number.isFinite(value) ? [[url, value] as const] : [];
    }),
  );
}

export async function fetchMetrics(
  adminUrl: string,
  { network, clock }: NetworkContext,
): Promise<string | null> {
  const limits = { timeoutMs: SCRAPE_TIMEOUT_MS, network, clock };
  const response = await sendHttp(`${adminUrl}/metrics`, limits).catch(() => null);
  return response?.status === 200 ? response.body.toString() : null;
}
