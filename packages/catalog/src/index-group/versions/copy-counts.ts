import { lookUp } from '@azimuth/common';
import { decodeRecord, encodeRecord, indexSlotOfKey } from '@azimuth/records';
import type { RuleBacklog, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { BUCKET_ID_BYTES, bucketBytes, pastPrefix, plainKey, shareKey } from '../record-keys';

/** The placeholder failure reason for versions whose replication is pending and has not failed. */
const PENDING = '';
const UNKNOWN_REASON = 'Unknown';

type CountedCopies = readonly [destination: string, rule: string, reason: string];
type Counts = readonly [versions: number, bytes: number];

/**
 * Counts the copies that replication still has to make, per bucket, destination and rule. A count
 * changes atomically with its object version, so it is exact after a restart.
 */
export class CopyCounts {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Updates the replication backlog counters when a version is added, changed or removed. */
  change(bucketId: string, before: VersionHead | null, after: VersionHead | null): void {
    if (before?.replication === after?.replication) return;
    if (before !== null) this.#addVersion(bucketId, before, -1);
    if (after !== null) this.#addVersion(bucketId, after, 1);
  }

  #addVersion(bucketId: string, { key, replication, sizeBytes }: VersionHead, sign: 1 | -1): void {
    for (const [destination, { rule, status, reason }] of Object.entries(replication ?? {})) {
      if (status === 'COMPLETED') continue;
      const failure = reason ?? UNKNOWN_REASON;
      const counted = [destination, rule, status === 'PENDING' ? PENDING : failure] as const;
      const share = shareKey('h', bucketId, indexSlotOfKey(bucketId, key));
      this.#add(Buffer.concat([share, encodeRecord(counted)]), [sign, sign * sizeBytes]);
    }
  }

  #add(key: Buffer, [versions, bytes]: Counts): void {
    const before = (this.#records.getRecord(key) ?? [0, 0]) as Counts;
    const after: Counts = [before[0] + versions, before[1] + bytes];
    // Tolerate a negative count: an assertion would halt the Raft replica over a statistic.
    if (after[0] <= 0) this.#records.delete(key);
    else this.#records.putRecord(key, after);
  }

  /** Returns a bucket's non-zero replication backlog counts, by destination and rule. */
  async read(bucketId: string): Promise<readonly RuleBacklog[]> {
    const from = plainKey('h', bucketBytes(bucketId));
    const rules = new Map<string, RuleBacklog>();
    await this.#records.readAll({ from, to: pastPrefix(from) }, (key, content) =>
      addCounts(rules, key, content),
    );
    return [...rules.values()];
  }
}

function addCounts(rules: Map<string, RuleBacklog>, key: Buffer, content: Buffer): void {
  const counted = decodeRecord(key.subarray(2 + BUCKET_ID_BYTES)) as CountedCopies;
  const [destination, rule, reason] = counted;
  const [versions, bytes] = decodeRecord(content) as Counts;
  const id = JSON.stringify([destination, rule]);
  const known = rules.get(id) ?? {
    destination,
    rule,
    pendingVersions: 0,
    pendingBytes: 0,
    failed: {},
  };
  const change =
    reason === PENDING
      ? {
          pendingVersions: known.pendingVersions + versions,
          pendingBytes: known.pendingBytes + bytes,
        }
      : { failed: { ...known.failed, [reason]: (lookUp(known.failed, reason) ?? 0) + versions } };
  rules.set(id, { ...known, ...change });
}
