import type { IndexQueries, VersionHead } from '@azimuth/records';
import { lockOf } from '@azimuth/s3-protocol';

import { decodeRemoved } from '../history/removed-versions';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { decodeVersion } from '../record-codec';
import { invertedSequence, pastAddress, recordKey } from '../record-keys';
import { bodyIdOf } from '../versions/version-bodies';

/** How many of a key's newest noncurrent and removed versions `listBodyHolders` examines. */
const SEARCHED_VERSIONS_MAX = 5_000;

type Query = IndexQueries['ListBodyHolders'];
type Holder = Query['result'][number];

/** Lists the versions of a key that reference the stored object data `bodyId`. */
export async function listBodyHolders(
  { records, versions, bodies }: IndexState,
  { bodyId, ...object }: Query['args'],
): Promise<Query['result']> {
  const at = addressOf(object);
  const holders = new Map<number, Holder>();
  const visit = (head: VersionHead | undefined, state: Holder['state']): void => {
    if (head === undefined || head.isDeleteMarker || bodyIdOf(head) !== bodyId) return;
    const { sequence, versionId, sizeBytes, partsCount } = head;
    holders.set(sequence, { versionId, sizeBytes, partsCount, ...lockOf(head), state });
  };
  const search = async (suffix: Buffer, limit: number): Promise<void> => {
    const read = (kind: 'v' | 'R') => {
      const keys = { from: recordKey(kind, at.address, suffix), to: pastAddress(kind, at.address) };
      return records.readPage(keys, limit);
    };
    for (const [, content] of await read('v'))
      visit(decodeVersion(at.key, content).head, 'noncurrent');
    for (const pair of await read('R')) {
      const { head, isKept } = decodeRemoved(...pair);
      if (isKept) visit(head, 'kept');
    }
  };
  visit(versions.current(at)?.head, 'current');
  const isShared = bodies.isShared(at, { sequence: bodyId, bodyId });
  if (isShared || holders.size === 0) await search(invertedSequence(bodyId), 1);
  if (isShared || holders.size === 0) await search(Buffer.alloc(0), SEARCHED_VERSIONS_MAX);
  return [...holders.values()];
}
