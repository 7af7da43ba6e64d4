import { getOrAdd, hasCode, mapLimited, StoreError } from '@azimuth/common';
import { rewriteBody } from '@azimuth/data-path';
import { awaitsZones, hasWholeGroup } from '@azimuth/placement';
import { indexGroupOfKey, indexSlotOfKey, inlineDigest } from '@azimuth/records';
import type { IndexQueries } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

const MOVES_AT_A_TIME = 32;
/** The walk through the old bodies then begins anew, for those that any curator failed to move. */
export const REWIND_AFTER_MS = 3_600_000;

type OldBody = IndexQueries['NextOldBodies']['result']['bodies'][number];

/**
 * Moves the oldest inline bodies of index groups to the storage disks, until `inlineBytesKept` are
 * left in each. Each becomes an ordinary blob, which repair, garbage collection and backups know.
 *
 * I1 A body leaves the metadata only when all copies of its blob are durable, and it was read back.
 * I2 The blob holds the stored bytes as they are. So no key is needed, and nothing else changes.
 * I3 The blob spans all zones, whatever the storage class, as the metadata did.
 */
export class OldBodies {
  /** By index group. */
  readonly #rewoundMs = new Map<string, number>();

  /**
   * The groups of this curator take turns, page by page, until all are at their end. One that fails
   * is left until the next run.
   */
  async move(context: CuratorContext): Promise<void> {
    const { view, share, logger, signal } = context;
    const failed = new Set<string>();
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      for (const group of indexGroups(context)) {
        if (failed.has(group) || !share.owns(group)) continue;
        const map = view.map();
        if (!hasWholeGroup(map, 'replica', awaitsZones(map) ? 'one-zone' : 'zones')) return;
        const { isAtEnd, errors } = await this.#movePage(context, group).catch(
          (error: unknown) => ({ isAtEnd: true, errors: [error] }),
        );
        hasMore ||= !isAtEnd;
        if (errors.length === 0) continue;
        if (isAtEnd) failed.add(group);
        signal.throwIfAborted();
        logger.warn({ group, count: errors.length, error: errors[0] }, 'cannot move inline bodies');
      }
    }
  }

  async #movePage(context: CuratorContext, group: string) {
    const { metadata, clock, settings, throttle, signal } = context;
    const nowMs = clock.monotonicMs();
    const isRewound = nowMs - getOrAdd(this.#rewoundMs, group, () => nowMs) >= REWIND_AFTER_MS;
    if (isRewound) this.#rewoundMs.set(group, nowMs);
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
      // A cluster with only its first zone has no other groups than those inside it.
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
    // Never discard the blob here. A refusal has made it garbage, and after any other error the
    // version may refer to it.
    if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
  }
}
