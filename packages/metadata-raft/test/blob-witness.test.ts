import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { BlobWitness, SessionResponse } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';
import { systemHost } from '@azimuth/runtime';

import { DiskKeyValueStore } from '../../catalog/src/engine/disk-key-value-store';
import {
  blobData,
  blobOf,
  BUCKET_ID,
  draftOf,
  IndexDriver,
  openIndex,
  START_MS,
} from '../../catalog/test/index-fixture';
import { snapshotOf, TableStore } from '../../catalog/test/table-store';
import type { SessionService } from '../src/sessions/session-service';
import { serviceOver } from './session-fixture';

const CURATOR: PeerIdentity = { clusterId: 'c', role: 'curator', nodeId: 'curator-a', zone: 'a' };
const OTHER = 'f'.repeat(32);

async function ask(service: SessionService, blobIds: string[], peer = CURATOR) {
  const body = encodeRecord({ kind: 'witness', group: 'index-0', blobIds });
  return decodeRecord(await service.handle(body, peer)) as SessionResponse;
}

const commit = (key: string, number: number) => ({
  ...{ bucketId: BUCKET_ID, key, versioning: 'unversioned', precondition: null },
  draft: draftOf(key, 100, 'e'),
  data: blobData(blobOf(key, number)),
});

describe('witnesses of blobs', () => {
  it('a follower says what its replica holds, and up to which time', async () => {
    const driver = await IndexDriver.open();
    await driver.run('CommitVersion', commit('a', 1));
    const service = serviceOver(driver.machine);
    expect(await ask(service, [blobOf('a', 1).blobId, OTHER])).toEqual({
      ok: true,
      result: { nodeId: 'm2', appliedMs: START_MS, isReferenced: [true, false] },
    });
  });

  it('storage nodes may not ask, and malformed ids are refused', async () => {
    const service = serviceOver((await IndexDriver.open()).machine);
    const storage: PeerIdentity = { ...CURATOR, role: 'storage' };
    expect(await ask(service, [OTHER], storage)).toMatchObject({ code: 'PERMISSION_DENIED' });
    expect(await ask(service, ['x'])).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });

  it('pitfall 23: a replica that is being installed vouches for no time', async () => {
    const driver = await IndexDriver.open(new TableStore());
    await driver.run('CommitVersion', commit('a', 1));
    const target = await openIndex(new TableStore());
    const seen: number[] = [];
    const files = (await snapshotOf(driver.machine)).map((file) => ({
      ...file,
      read: () => {
        seen.push(target.nowMs);
        return file.read();
      },
    }));
    await target.restore(files);
    await target.restore(files);
    expect(new Set(seen)).toEqual(new Set([0]));
    expect(target.nowMs).toBe(START_MS);
  });

  /** Why one replica is not enough: a flipped byte of a key hides its record without an error. */
  it('P4: a replica that lost a record to a flipped byte differs from one that did not', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'azimuth-witness-'));
    try {
      const open = () => DiskKeyValueStore.open(systemHost, directory, () => undefined);
      const blobs = Array.from({ length: 40 }, (_, number) => blobOf(`key-${number}`, number));
      const healthy = await IndexDriver.open();
      const corrupt = await IndexDriver.open(await open());
      for (const number of blobs.keys()) {
        await healthy.run('CommitVersion', commit(`key-${number}`, number));
        await corrupt.run('CommitVersion', commit(`key-${number}`, number));
      }
      await corrupt.machine.close();
      const store = await open();
      const references = store.range({ from: Buffer.from('b'), to: Buffer.from('c') });
      const [[key]] = (await references.next(1)) as [[Buffer, Buffer]];
      await references.close();
      await store.write([{ key, value: null }]);
      await store.close();
      const ids = blobs.map(({ blobId }) => blobId);
      const again = await openIndex(await open());
      const responses = await Promise.all(
        [again, healthy.machine].map((machine) => ask(serviceOver(machine), ids)),
      );
      const [lost, kept] = responses.map((response) =>
        response.ok ? (response.result as BlobWitness).isReferenced : [],
      );
      expect(lost).toContain(false);
      expect(kept).not.toContain(false);
      await again.close();
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
