import { MemoryKeyValueStore } from '@azimuth/catalog';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';

import { BUCKET_ID, openIndex } from '../../catalog/test/index-fixture';
import { FOLLOWER, serviceOver } from './session-fixture';

const CURATOR: PeerIdentity = { clusterId: 'c', role: 'curator', nodeId: 'a', zone: 'a' };
const PAGE = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 10 };

it.each([
  ['a read of single records names its log index', 'CountOutbox', {}, 0],
  ['a read of a range names none', 'ListObjects', PAGE, null],
])('when an entry is applied right after the confirmation, %s', async (_, name, args, logIndex) => {
  const machine = await openIndex(new MemoryKeyValueStore());
  let applied: Promise<unknown> | undefined;
  const readIndex = (): Promise<void> => {
    const entry = { index: 1, term: 1, data: Buffer.alloc(0) };
    applied = Promise.resolve()
      .then(() => undefined)
      .then(() => machine.apply([entry]));
    return Promise.resolve();
  };
  const service = serviceOver(machine, [], { ...FOLLOWER, readIndex });
  const request = encodeRecord({ kind: 'query', group: 'index-0', name, args, wantsIndex: true });

  expect(decodeRecord(await service.handle(request, CURATOR))).toMatchObject({
    ok: true,
    logIndex,
  });
  await applied;
});
