import { rewriteBody } from '@azimuth/cluster-client';
import { getOrAdd, hasCode, mapLimited, StoreError } from '@azimuth/common';
import { awaitsZones, hasWritableGroup } from '@azimuth/placement';
import { indexGroupOfKey, indexSlotOfKey, inlineDigest } from '@azimuth/records';
import type { IndexQueries } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

const MOVES_AT_A_TIME = 32;
/** Delay before retrying objects whose data failed to move from the metadata to the disks. */
export const REWIND_AFTER_MS = 3_600_000;
/** Interval of the full rescan for inline object data that failed to move to the storage disks. */
export const REWIND_ALWAYS_MS = 7 * 24 * 3_600_000;

type OldBody = IndexQueries['NextOldBodies']['result']['bodies'][number];

/**
 * Small objects' data (bodies) is stored inline in the metadata. This moves the oldest to the
 * storage disks, as ordinary blobs, until each index group holds at most `inlineBytesKept` bytes.
 *
 * I1 A body leaves the metadata only when all copies of its blob are durable and it was read back.
 * I2 The blob holds the stored bytes unchanged, so no encryption key is needed.
 * I3 The blob spans all zones, whatever the storage class, as the metadata did.
 */
export class OldBodies {
  /** By index group, when the search for objects to move to disks starts over from the oldest. */
  readonly #rewindMs = new Map<string, number>();

  /** Moves the oldest inline objects to the disks. A failed index group waits for the next run. */
  async move(context: CuratorContext): Promise<void> {
    const failed = new Set<string>();
    let round = 0;
    while (await this.#moveRound(context, failed, round)) round += 1;
  }

  /** Moves one batch of inline bodies per index group into blobs. Returns true if more remain. */
  async #moveRound(context: CuratorContext, failed: Set<string>, round: number): Promise<boolean> {
    const { view, share, clock, logger, signal } = context;
    let hasMore = false;
    for (const group of indexGroups(context)) {
      if (failed.has(group) || !share.owns(group)) continue;
      const map = view.map();
      if (!hasWritableGroup(map, 'replica', awaitsZones(map) ? 'one-zone' : 'zones')) return false;
      const { isAtEnd, errors } = await this.#movePage(context, group, round).catch(
        (error: unknown) => ({ isAtEnd: true, errors: [error] }),
      );
      hasMore ||= !isAtEnd;
      if (errors.length === 0) continue;
      if (isAtEnd) failed.add(group);
      const soonMs = clock.monotonicMs() + REWIND_AFTER_MS;
      this.#rewindMs.set(group, Math.min(soonMs, this.#rewindMs.get(group) ?? soonMs));
      signal.throwIfAborted();
      logger.warn({ group, count: errors.length, error: errors[0] }, 'cannot move inline bodies');
    }
    return hasMore;
  }

  async #movePage(context: CuratorContext, group: string, round: number) {
    const { metadata, clock, settings, throttle, signal } = context;
    const nowMs = clock.monotonicMs();
    const dueMs = getOrAdd(this.#rewindMs, group, () => nowMs + REWIND_ALWAYS_MS);
    const isRewound = round === 0 && nowMs >= dueMs;
    if (isRewound) this.#rewindMs.delete(group);
    const query = { keptBytes: settings.inlineBytesKept, isRewound };
    const { bodies, isAtEnd } = await metadata.queryIndex(group, 'NextOldBodies', query, {
      signal,
    });
    const errors: unknown[] = [];
    const move = (body: OldBody) =>
      moveBody(context, body).catch((error: unknown) => errors.push(error));
    if (!isAtEnd) await throttle.run(() => mapLimited(bodies, MOVES_AT_A_TIME, move), signal);
    return { isAtEnd: isAtEnd || errors.length > bodies.length / 2, errors };
  }
}

async function moveBody(context: CuratorContext, { inline, ...version }: OldBody): Promise<void> {
  const { metadata, view, dataPath, metrics, signal } = context;
  const data = await rewriteBody(
    dataPath,
    { inline, blobs: [], parts: null },
    {
      sizeBytes: inline.length,
      indexSlot: indexSlotOfKey(version.bucketId, version.key),
      // Demand full redundancy (`strict`), except in a one-zone cluster that awaits more zones.
      outagePolicy: awaitsZones(view.map()) ? 'reduced' : 'strict',
      isCompressed: false,
      signal,
    },
  );
  if (data.missing.length > 0) {
    dataPath.discard(data.blobs);
    throw new StoreError('QUORUM_NOT_REACHED', { reason: 'a copy of the body is missing' });
  }
  const group = indexGroupOfKey(version, view.map().settings.indexGroups);
  try {
    const args = { ...version, digest: inlineDigest(inline), data };
    await metadata.index(group, 'MoveBody', args, { signal });
    metrics.bodiesMoved.inc();
  } catch (error) {
    // Do not discard `data.blobs`. After PRECONDITION_FAILED they are already queued as garbage.
    // After any other error `MoveBody` may have committed, so they may hold the object's data.
    if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
  }
}
