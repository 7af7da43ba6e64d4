/** A node replays its log after an upgrade. Clients already have the answers to those entries. */
import { decodeRecord, encodeRecord } from '@azimuth/proto';

import { encodeEntry } from '../../src/state-machine/entry-codec';
import { BUCKET_ID, commandOf, draftOf, inlineData, openIndex, START_MS } from './index-fixture';

/** The id is from apply version 3. The digest covers every record and answer of version 14. */
const RECORDED = { versionId: 'vvvvsn77kenohvvvvvvvvvvu408fl0kj', digest: 'c1953e0d92145e78' };

/** Writes, hides and deletes versions of three keys, in every state of versioning. */
async function replay(encode: typeof encodeEntry): Promise<typeof RECORDED> {
  const machine = await openIndex();
  const ids: string[] = [];
  const apply = async (name: string, args: object): Promise<string> => {
    const index = machine.lastApplied() + 1;
    const nowMs = START_MS + (index >> 2);
    const commandId = `${index}`.padStart(32, '0');
    const data = encode(nowMs, { ...commandOf(name, args, nowMs), commandId });
    const [answer] = await machine.apply([{ index, term: 1, data }]);
    return (decodeRecord(answer as Buffer) as { result: { versionId: string } }).result.versionId;
  };
  for (const versioning of ['unversioned', 'enabled', 'suspended', 'enabled']) {
    for (let step = 0; step < 100; step += 1) {
      const at = { bucketId: BUCKET_ID, key: `key-${step % 3}`, versioning, precondition: null };
      const version = { draft: draftOf(at.key, 1, 'etag'), data: inlineData('x') };
      ids.push(await apply('CommitVersion', { ...at, ...version }));
      if (step % 5 !== 4) continue;
      const versionId = step % 10 === 4 ? null : ids.at(-4);
      await apply('DeleteVersion', { ...at, versionId, owner: 'me' });
    }
  }
  return { versionId: ids.at(-1)!, digest: await machine.stateHash() };
}

describe('an upgrade changes no version id', () => {
  it('for entries that the earlier release wrote', async () => {
    expect(await replay((nowMs, command) => encodeRecord([nowMs, command, 1]))).toEqual(RECORDED);
  });

  it('for entries that a new leader writes while a voter has the earlier release', async () => {
    expect(await replay((nowMs, command) => encodeEntry(nowMs, command, false))).toEqual(RECORDED);
  });
});
