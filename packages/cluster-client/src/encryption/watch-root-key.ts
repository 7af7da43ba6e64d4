import { BEAT_MS, StoreError, untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import { WATCH_AGE_MAX_MS } from '../view/cluster-view';
import type { ClusterView } from '../view/cluster-view';
import type { RootKey } from './root-key';

/** How often a node that lacks a root key logs that and reports it to the cluster. */
export const ROOT_KEY_REPORT_MS = 20_000;
/** First interval of the root key check. Short: until a key is recorded, gateways may disagree. */
const FIRST_CHECK_MS = 20;

interface WatchOptions {
  readonly role: 'gateway' | 'curator' | 'replication';
  readonly nodeId: string;
  readonly view: Pick<ClusterView, 'ageMs'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Publishes the fingerprints of this node's root keys when the cluster asks for them, and while the
 * node lacks a key that the cluster needs. Returns the function that stops it.
 */
export function watchRootKey(rootKey: RootKey, options: WatchOptions): () => void {
  const { view, clock, logger } = options;
  let [isStopped, pauseMs] = [false, FIRST_CHECK_MS];
  const poll = async (): Promise<void> => {
    const isFresh = view.ageMs() <= WATCH_AGE_MAX_MS;
    try {
      if (isFresh) await check(rootKey, options);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      logger.debug({ error }, 'cannot report the root key yet; will retry');
    }
    if (isFresh) pauseMs = Math.min(2 * pauseMs, BEAT_MS);
    const delayMs = pauseMs < BEAT_MS ? pauseMs : untilBeatMs(clock);
    if (!isStopped) cancel = clock.schedule(delayMs, () => void poll());
  };
  let cancel = clock.schedule(0, () => void poll());
  return () => {
    isStopped = true;
    cancel();
  };
}

/** Explains which root keys this node still needs to become ready; null if it has them all. */
export function awaitedRootKey(rootKey: RootKey): string | null {
  const missing = rootKey.missing();
  if (missing.length === 0) return null;
  return `a restart with the root key ${missing.join()}, which encrypted secrets of this cluster; a rotation needs NEW,OLD until \`azimuth kms reseal\` has ended`;
}

async function check(rootKey: RootKey, options: WatchOptions): Promise<void> {
  const { role, nodeId, clock, logger } = options;
  const { record, held, reports } = rootKey;
  if (record === null) {
    if (role === 'gateway') await rootKey.change((now) => now ?? { needed: held.slice(0, 1) });
    return;
  }
  const [name, timeMs, waitsFor] = [`${role}/${nodeId}`, clock.wallMs(), awaitedRootKey(rootKey)];
  const { rollCall } = record;
  const last = reports.all().get(name);
  if (waitsFor === null && rollCall === undefined) {
    if (last !== undefined) await reports.update(name, () => null);
    return;
  }
  const isReported =
    last !== undefined && last.rollCall === rollCall && String(last.held) === String(held);
  if (isReported && (waitsFor === null || Math.abs(timeMs - last.timeMs) < ROOT_KEY_REPORT_MS))
    return;
  if (waitsFor !== null) logger.error({ held, waitsFor }, 'wrong root key');
  await reports.update(name, () => ({ held, rollCall, timeMs }));
}
