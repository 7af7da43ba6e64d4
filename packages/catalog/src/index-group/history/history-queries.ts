/** Point-in-time reads of a bucket. Errors: INVALID_ARGUMENT, STATE_CORRUPT. */
import { StoreError } from '@azimuth/common';
import { TIME_MS_MAX } from '@azimuth/records';
import type { IndexQueries, ListEntry, ListPosition, RewindStep } from '@azimuth/records';

import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { boundedLimit, commonPrefixOf, PAGE_BYTES_MAX, QUERY_LIMIT_MAX } from '../queries/paging';
import { listEntryOfHead } from '../record-codec';
import type { KeyAddress } from '../versions/version-store';
import { isReadable, KeyWalk } from './key-walk';
import type { HistoricalVersion } from './key-walk';
import { stepOf } from './rewind-step';

/** Maximum keys that a point-in-time listing examines per page, even if it returns few of them. */
const KEYS_SEEN_MAX = 2_000;
const ATTEMPTS_MAX = 5;

type Args<Name extends keyof IndexQueries> = IndexQueries[Name]['args'];
type Result<Name extends keyof IndexQueries> = IndexQueries[Name]['result'];

export async function getVersionAt(
  state: IndexState,
  args: Args<'GetVersionAt'>,
): Promise<Result<'GetVersionAt'>> {
  const at = addressOf(args);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const found = await walking(state, { ...args, prefix: args.key }, async (walk) => {
      const key = await walk.peek();
      return key?.toString() === args.key ? walk.versionAt(key, args.timeMs) : null;
    });
    if (found === null) return null;
    // Re-read the version, which may have changed during the search, so that it matches its data.
    const version = findAgain(state, at, { ...found.head, serial: found.serial });
    if (version === null) continue;
    const { head } = version;
    if (head.isDeleteMarker) return { head, body: null };
    if (!isReadable(version, args.withKept)) return 'gone';
    return { head, body: args.withBody ? state.bodies.of(at, head) : null };
  }
  throw new StoreError('OVERLOADED', { reason: 'the version was removed during the read' });
}

/** Rereads a version, or returns null. `serial` is the log index of its deletion, if any. */
export function findAgain(
  { versions, removed }: IndexState,
  at: KeyAddress,
  name: { readonly versionId: string; readonly sequence: number; readonly serial: number | null },
): HistoricalVersion | null {
  if (name.serial !== null) return removed.find(at, name.sequence, name.serial);
  const head = versions.find(at, name.versionId)?.head;
  return head?.sequence === name.sequence ? { head, serial: null } : null;
}

export function listObjectsAt(
  state: IndexState,
  args: Args<'ListObjectsAt'>,
): Promise<Result<'ListObjectsAt'>> {
  const [prefix, delimiter] = [Buffer.from(args.prefix), Buffer.from(args.delimiter)];
  const limit = boundedLimit(args.limit);
  return walking(state, args, async (walk) => {
    if (args.after !== null) walk.pass(args.after);
    const page = { entries: [] as ListEntry[], commonPrefixes: [] as string[] };
    let next: ListPosition | null = null;
    for (let seen = 0; seen < KEYS_SEEN_MAX && !walk.isSpent; seen += 1) {
      const keyBytes = await walk.peek();
      if (keyBytes === null) return { ...page, isTruncated: false, next };
      const [key, version] = [keyBytes.toString(), await walk.versionAt(keyBytes, args.timeMs)];
      if (version === null || version.head.isDeleteMarker || !isReadable(version, args.withKept)) {
        next = { key, isPrefix: false };
        continue;
      }
      if (page.entries.length + page.commonPrefixes.length === limit) break;
      const common = commonPrefixOf(keyBytes, prefix, delimiter)?.toString();
      if (common === undefined) page.entries.push(listEntryOfHead(version.head));
      else page.commonPrefixes.push(common);
      next = { key: common ?? key, isPrefix: common !== undefined };
      walk.pass(next);
    }
    return { ...page, isTruncated: true, next };
  });
}

export function planRewind(
  state: IndexState,
  args: Args<'PlanRewind'>,
): Promise<Result<'PlanRewind'>> {
  const { afterKey, toMs, rewindMs, from = null } = args;
  return walking(state, { ...args, timeMs: toMs }, async (walk) => {
    if (afterKey !== null) walk.pass({ key: afterKey, isPrefix: false });
    const steps: RewindStep[] = [];
    let pageBytes = 0;
    for (let key = await walk.peek(); key !== null; key = await walk.peek()) {
      if (steps.length === QUERY_LIMIT_MAX || pageBytes >= PAGE_BYTES_MAX || walk.isSpent)
        return { steps, isTruncated: true };
      const history = await walk.take(key, { timeMs: toMs, startMs: rewindMs ?? toMs, from });
      if (!('atTime' in history)) return { steps, isTruncated: true, next: history };
      const step = stepOf(history, rewindMs);
      steps.push(step);
      pageBytes += JSON.stringify(step).length;
    }
    return { steps, isTruncated: false };
  });
}

async function walking<Value>(
  state: IndexState,
  { bucketId, prefix, timeMs }: Pick<Args<'ListObjectsAt'>, 'bucketId' | 'prefix' | 'timeMs'>,
  read: (walk: KeyWalk) => Promise<Value>,
): Promise<Value> {
  if (!Number.isInteger(timeMs) || timeMs < 0 || timeMs > TIME_MS_MAX)
    throw new StoreError('INVALID_ARGUMENT', { timeMs });
  const walk = new KeyWalk(state, bucketId, prefix);
  try {
    return await read(walk);
  } finally {
    await walk.close();
  }
}
