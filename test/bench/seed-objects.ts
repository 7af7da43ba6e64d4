import { join } from 'node:path';

import { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { required, silentLogger, systemRandom } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import type { CheckedStore } from '../../packages/catalog/src/engine/checked-store';
import { commandOf, draftOf, inlineData } from '../../packages/catalog/test/index-fixture';
import { openMachine } from '../../packages/metadata-raft/src/node-storage';

const BATCH = 500;

/** The key of a seeded object. Consecutive numbers are spread over the key space. */
export function seededKey(number: number): string {
  return `${String(Math.imul(number, 0x9e3779b1) >>> 0).padStart(10, '0')}-${number}`;
}

/**
 * Writes empty objects straight into the state of a single server that has stopped cleanly. That is
 * ten times as fast as S3. The log does not have them, so they last only from the next snapshot on.
 */
export async function seedObjects(
  data: string,
  bucket: string,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  const options = {
    ...{ dataDirectory: join(data, 'metadata') },
    ...{
      scrubPeriodMs: Infinity,
      reserve: { reserveBytes: Infinity, spaceLevel: 'ample' as const },
    },
    ...{ ...systemHost, logger: silentLogger, faults: null },
  };
  const root = await openMachine(
    options,
    'root',
    (store, counters) => new RootCommandSet(store, counters),
  );
  const { bucketId } = required(root.commands.state.get('bucket', bucket), 'bucket');
  await root.close();
  let records!: CheckedStore;
  const machine = await openMachine(options, 'index-0', (store, counters) => {
    records = store;
    return new IndexCommandSet(store, counters);
  });
  const context = { index: machine.lastApplied(), ...machine.time };
  for (let number = from; number < to; number += 1) {
    const key = seededKey(number);
    const draft = draftOf(key, 0, systemRandom.bytes(16).toString('hex'));
    const at = { bucketId, key, versioning: 'unversioned', precondition: null };
    const args = { ...at, draft, data: inlineData('') };
    machine.commands.execute(commandOf('CommitVersion', args, context.nowMs), context);
    if (number % BATCH === 0) await records.write();
  }
  await records.write();
  await machine.close();
}
