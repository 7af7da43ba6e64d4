import { ROOT_KEY_REPORT_MS, RootKey } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';

/** Returns a sentence for each running node that lacks a root key which the cluster needs. */
export function rootKeyFaults(cluster: DocumentAccess, nowMs: number): readonly string[] {
  const rootKey = new RootKey(cluster, null);
  return [...rootKey.reports.all()].flatMap(([node, { held, timeMs }]) => {
    const missing = rootKey.missing(held);
    if (missing.length === 0 || Math.abs(nowMs - timeMs) > 3 * ROOT_KEY_REPORT_MS) return [];
    return `WRONG ROOT KEY: ${node} cannot read encrypted data without the root key ${missing.join()}; restart it with that key too`;
  });
}
