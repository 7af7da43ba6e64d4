import { seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import {
  attributesOf,
  decodeRecord,
  decodeReplicaHeader,
  encodeReplicaHeader,
} from '@azimuth/records';
import type {
  Command,
  ListVersionsResult,
  SessionResponse,
  VersionEvent,
  VersionHead,
} from '@azimuth/records';

import { GroupStateMachine } from '../src/group-state-machine';
import { IndexCommandSet } from '../src/index-group/index-commands';
import {
  commandOf,
  CountingStore,
  draftOf,
  entryOf,
  IndexDriver,
  inlineData,
  START_MS,
} from './index-fixture';

/** Workload size. The full run takes minutes: `OPERATIONS=100000 npx jest partition`. */
const OPERATIONS = Number(process.env['OPERATIONS'] ?? 2_000);
const HOUR_MS = 3_600_000;
/** Fewer events than operations, so that some are lost. */
const EVENTS_MAX = Math.ceil(OPERATIONS / 4);
const BATCH = 500;
const READS_MAX = 100;
const ROUNDS_MAX = 1_000;
const DESTINATION = 'west';
const PENDING = { [DESTINATION]: { rule: 'all', status: 'PENDING' } };
const COMPLETED = { [DESTINATION]: { rule: 'all', status: 'COMPLETED' } };

type Call = readonly [name: string, args: object];

/** An index group whose log has many commands in each write. */
class Side {
  readonly bucketId: string;
  readonly #store: CountingStore;
  readonly #driver: IndexDriver;
  /** The most reads of a command, on average over a batch. */
  mostReads = 0;

  private constructor(store: CountingStore, driver: IndexDriver, bucketId: string) {
    this.#store = store;
    this.#driver = driver;
    this.bucketId = bucketId;
  }

  static async open(bucketId: string): Promise<Side> {
    const store = new CountingStore();
    const limits = { perBucket: EVENTS_MAX, perGroup: EVENTS_MAX * 2 };
    const machine = await GroupStateMachine.open(
      store,
      (records, counters) => new IndexCommandSet(records, counters, { eventLimits: limits }),
    );
    return new Side(store, new IndexDriver(machine), bucketId);
  }

  async run(nowMs: number, calls: readonly Call[]): Promise<readonly SessionResponse[]> {
    const { machine } = this.#driver;
    const first = machine.lastApplied() + 1;
    const commandAt = ([name, args]: Call): Command =>
      commandOf(name, { bucketId: this.bucketId, ...args }, nowMs);
    this.#store.reads = 0;
    const responses = await machine.apply(
      calls.map((call, position) => entryOf(first + position, nowMs, commandAt(call))),
    );
    this.mostReads = Math.max(this.mostReads, this.#store.reads / calls.length);
    return responses.map((response) => decodeRecord(response!) as SessionResponse);
  }

  async log(): Promise<{ first: number; next: number; position: number }> {
    const log = (await this.#driver.query('GetEventLog', { bucketId: this.bucketId }))!;
    return { first: log.first, next: log.next, position: log.consumers[0]!.position };
  }

  events(position: number): Promise<readonly VersionEvent[]> {
    const { bucketId } = this;
    return this.#driver.query('ReadEvents', { bucketId, position, limit: BATCH });
  }

  async head({ key, versionId }: VersionEvent): Promise<VersionHead | null> {
    const args = { bucketId: this.bucketId, key, versionId, withBody: false };
    return (await this.#driver.query('GetVersion', args))?.head ?? null;
  }

  async *heads(): AsyncGenerator<readonly VersionHead[]> {
    let after: ListVersionsResult['next'] = null;
    do {
      const args = { bucketId: this.bucketId, prefix: '', delimiter: '', after, limit: 1_000 };
      const listed: ListVersionsResult = await this.#driver.query('ListVersions', {
        ...args,
        withHeads: true,
      });
      yield listed.entries.map(({ head }) => head!);
      after = listed.isTruncated ? listed.next : null;
    } while (after !== null);
  }
}

/** A random client request during the partition: a version, a delete marker or a tag change. */
function operation(number: number, random: Random): Call {
  const key = `key ${random.below(OPERATIONS / 4)}`;
  const kind = random.next();
  if (kind < 0.15) {
    const marker = { replication: PENDING };
    const at = { key, versioning: 'enabled', versionId: null };
    return ['DeleteVersion', { ...at, owner: 'me', precondition: null, marker }];
  }
  if (kind < 0.3)
    return ['UpdateVersion', { key, versionId: null, tags: { n: `${number}` }, change: 'east' }];
  return commitOf({ ...draftOf(key, 1, `${number}`), replication: PENDING } as never);
}

function commitOf(draft: ReturnType<typeof draftOf>): Call {
  const at = { key: draft.key, versioning: 'enabled', precondition: null };
  return ['CommitVersion', { ...at, draft, data: inlineData('x') }];
}

function copyOf(head: VersionHead): Call {
  const attributes = decodeReplicaHeader(encodeReplicaHeader(head, 'east'))!;
  const { key, sizeBytes, etag, checksum } = head;
  if (!head.isDeleteMarker) return commitOf({ ...attributes, key, sizeBytes, etag, checksum });
  const { owner, replica } = attributes;
  const at = { key, versioning: 'enabled', versionId: null };
  return ['DeleteVersion', { ...at, owner, precondition: null, marker: { replica } }];
}

function updateOf({ key, versionId, sequence, changed }: VersionHead, states: object): Call {
  const replication = { states, changedMs: changed?.timeMs ?? 0 };
  return ['UpdateVersion', { key, versionId, sequence, replication }];
}

function isPending({ replication }: VersionHead): boolean {
  return replication?.[DESTINATION]?.status === 'PENDING';
}

function mixed<T>(list: readonly T[], random: Random): readonly T[] {
  const places = list.map((item) => ({ item, place: random.next() }));
  return places.sort((a, b) => a.place - b.place).map(({ item }) => item);
}

/** Copies what the next events name, in any order and some of it twice. False at the end. */
async function copyNext(east: Side, west: Side, nowMs: number, random: Random): Promise<boolean> {
  const { position } = await east.log();
  const events = await east.events(position);
  const last = events.at(-1);
  if (last === undefined) return false;
  const found = await Promise.all(events.map((event) => east.head(event)));
  const open = found.filter((head) => head !== null && isPending(head)) as VersionHead[];
  const sent = mixed([...open, ...open.slice(0, open.length / 10)], random);
  const responses = sent.length === 0 ? [] : await west.run(nowMs, sent.map(copyOf));
  expect(responses.filter(({ ok }) => !ok)).toEqual([]);
  const advance = { consumer: DESTINATION, position: last.position + 1 };
  const done = sent.map((head) => updateOf(head, COMPLETED));
  await east.run(nowMs, [...done, ['AdvanceEventConsumer', advance]]);
  return true;
}

/** After lost events, every version that is still pending gets an event again. */
async function scan(east: Side, west: Side, nowMs: number, random: Random): Promise<number> {
  let asked = 0;
  for await (const heads of east.heads()) {
    const open = heads.filter(isPending);
    asked += open.length;
    if (open.length > 0)
      await east.run(
        nowMs,
        open.map((head) => updateOf(head, PENDING)),
      );
    while (await copyNext(east, west, nowMs, random));
  }
  return asked;
}

async function contentOf(side: Side): Promise<readonly unknown[]> {
  const all: unknown[] = [];
  for await (const heads of side.heads()) {
    for (const head of heads) {
      const attributes = { ...attributesOf(head), replica: null, replication: null };
      const { key, versionId, etag, isDeleteMarker, lastModifiedMs } = head;
      all.push({ key, versionId, etag, isDeleteMarker, lastModifiedMs, attributes });
    }
  }
  return all;
}

describe('two regions that were cut off from each other for an hour', () => {
  it(`P5, E3: ${OPERATIONS} operations arrive, with bounded log and work`, async () => {
    const seed = Number(process.env['SEED'] ?? 20_261_224);
    const random = seededRandom(seed);
    const [east, west] = [await Side.open('1'.repeat(32)), await Side.open('2'.repeat(32))];
    await east.run(START_MS, [['SetEventConsumer', { consumer: DESTINATION, isActive: true }]]);
    for (let done = 0; done < OPERATIONS; done += BATCH) {
      const calls = Array.from({ length: BATCH }, (_, n) => operation(done + n, random));
      await east.run(START_MS + Math.floor((done / OPERATIONS) * HOUR_MS), calls);
      const { first, next } = await east.log();
      expect(next - first).toBeLessThanOrEqual(EVENTS_MAX);
    }
    const nowMs = START_MS + HOUR_MS;
    const { first, position } = await east.log();
    expect(position).toBeLessThan(first);
    while (await copyNext(east, west, nowMs, random));
    let rounds = 0;
    while ((await scan(east, west, nowMs, random)) > 0) {
      rounds += 1;
      if (rounds > ROUNDS_MAX) throw new Error(`SEED=${seed}: copies stay PENDING`);
    }
    expect(await contentOf(west)).toEqual(await contentOf(east));
    expect(Math.max(east.mostReads, west.mostReads)).toBeLessThan(READS_MAX);
  });
});
