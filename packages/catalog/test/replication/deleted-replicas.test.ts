import type { ReplicaOrigin, VersionHead } from '@azimuth/records';

import { CheckedStore } from '../../src/engine/checked-store';
import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { addressOf } from '../../src/index-group/index-state';
import { DeletedReplicas, OUTAGE_MS_MAX } from '../../src/index-group/versions/deleted-replicas';
import { BUCKET_ID, START_MS } from '../index-fixture';

const ORIGIN = { versionId: 'null', sequence: 1, lastModifiedMs: START_MS, receivedMs: START_MS };
const replica = ORIGIN as ReplicaOrigin;
const head = { replica } as VersionHead;

it('forgets only the deletions of the account that makes too many, and all in time', async () => {
  const records = new CheckedStore(new MemoryKeyValueStore());
  const at = (key: string) => addressOf({ bucketId: BUCKET_ID, key });
  const keys = ['honest', ...Array.from({ length: 50 }, (_, n) => String(n))];
  let deleted = new DeletedReplicas(records, 8);
  for (const [n, key] of keys.entries()) {
    const account = n === 0 ? 'honest' : 'hostile';
    deleted.add(at(key), { versionId: 'null', head, account }, START_MS + n);
    await records.write();
    deleted = new DeletedReplicas(records, 8);
    await deleted.expiry.load();
  }
  const known = () => keys.filter((key) => deleted.has(at(key), replica));
  expect(known()).toEqual(['honest', '48', '49']);
  deleted.expiry.evict(START_MS + OUTAGE_MS_MAX + 1);
  expect(known()).toEqual(['48', '49']);
  deleted.expiry.evict(START_MS + 2 * OUTAGE_MS_MAX);
  await records.write();
  const range = records.range({ from: Buffer.from('r'), to: Buffer.from('y') });
  expect(await range.next(9)).toEqual([]);
});
