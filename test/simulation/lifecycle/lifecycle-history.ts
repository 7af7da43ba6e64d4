import { strictEqual } from 'node:assert';

import { HybridClock, IndexCommandSet, MemoryKeyValueStore } from '@azimuth/catalog';
import { hasCode, seededRandom, systemClock } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { plainAttributes, RETENTION_MODES } from '@azimuth/records';
import type { BucketRecord, Command, Retention, VersionHead } from '@azimuth/records';
import { dueAction, isHeld, LifecyclePlanner, lifecycleStamp } from '@azimuth/s3-protocol';
import type { LifecycleAction, LifecycleRule } from '@azimuth/s3-protocol';

import { countersOf } from '../../../packages/catalog/src/counters';
import { CheckedStore } from '../../../packages/catalog/src/engine/checked-store';
import { addressOf } from '../../../packages/catalog/src/index-group/index-state';
import { plainLogTime } from '../../../packages/catalog/src/log-time';
import { MajorityClock } from '../../../packages/metadata-raft/src/majority-clock';
import { CLASSES, DAY, LifecycleModel } from './lifecycle-model';
import type { ModelRule, ModelVersion } from './lifecycle-model';

const STEPS = 40;
const HOUR = DAY / 24;
const ADDRESS = { bucketId: 'ab'.repeat(16), key: 'key' };
const NODES = ['leader', 'second', 'third'];

/**
 * Runs one random history on the real commands and the real planner, and compares each step with
 * the model. Clients act between the scan of the curator and its actions, and one clock jumps.
 *
 * @param outcomes counts the commands by their result.
 */
export function checkHistory(seed: number, outcomes: Map<string, number>): void {
  try {
    const history = new History(seededRandom(seed), outcomes);
    for (let step = 0; step < STEPS; step += 1) history.step();
  } catch (cause) {
    throw new Error(`replay: npm run suite lifecycle -- --seed ${seed} --histories 1`, {
      cause,
    });
  }
}

class History {
  readonly #random: Random;
  readonly #outcomes: Map<string, number>;
  readonly #commands = new IndexCommandSet(
    new CheckedStore(new MemoryKeyValueStore()),
    countersOf([]),
  );
  readonly #model: LifecycleModel;
  readonly #bucket: BucketRecord;
  readonly #majority: MajorityClock;
  readonly #time: HybridClock;
  #clockError = { node: '', ms: 0 };
  #heads: readonly VersionHead[] = [];
  #index = 0;
  /** Actions that a scan has found, with the log index at that scan. */
  readonly #queued: (readonly [VersionHead, LifecycleAction, number])[] = [];

  constructor(random: Random, outcomes: Map<string, number>) {
    this.#random = random;
    this.#outcomes = outcomes;
    const rules = Array.from({ length: 2 + random.below(3) }, (): ModelRule => ({
      of: this.#pick(['current', 'noncurrent'] as const),
      needsTag: this.#pick([true, false, false]),
      days: random.below(3),
      keeps: this.#pick([0, 0, 1, 2]),
      to: this.#pick([undefined, this.#pick(CLASSES)]),
    }));
    this.#model = new LifecycleModel(rules);
    this.#bucket = bucketWith(rules);
    this.#majority = this.#openClock();
    this.#time = new HybridClock(this.#majority);
  }

  step(): void {
    const version = this.#pick(this.#model.versions) as ModelVersion | undefined;
    const dice = this.#random.below(16);
    if (version === undefined || dice < 3) this.#write(dice === 0);
    else if (dice < 4) this.#delete(version);
    else if (dice < 7) this.#update(version);
    else if (dice < 10) this.#passTime();
    else if (dice < 13) this.#scan();
    else this.#applyQueued();
    const real = this.#heads.map((head) => [
      head.versionId,
      head.isDeleteMarker,
      head.storageClass,
      isHeld(head),
      head.retention,
    ]);
    const expected = this.#model.versions.map((each) => [
      each.id,
      each.isMarker,
      each.storageClass,
      each.isHeld,
      each.retention,
    ]);
    strictEqual(JSON.stringify(real), JSON.stringify(expected));
  }

  /** Writes a version or marker. A gateway with a stale view may still use the id `null` (O-17). */
  #write(isMarker: boolean): void {
    const versioning = this.#pick(['enabled', 'enabled', 'enabled', 'suspended']);
    const isTagged = this.#pick([true, false]);
    const retention = this.#retention();
    const content = { sizeBytes: 0, etag: '', checksum: null };
    const draft = { ...plainAttributes('me'), ...content, tags: tagsOf(isTagged), retention };
    const data = { inline: new Uint8Array(), blobs: [], missing: [] };
    const isDone = isMarker
      ? this.#run('DeleteVersion', { versioning, versionId: null, owner: 'me' })
      : this.#run('CommitVersion', { versioning, draft, data });
    strictEqual(isDone, versioning === 'enabled' || this.#model.mayRemove('null'));
    if (isDone)
      this.#model.add(this.#heads[0]!.versionId, isMarker ? { isMarker } : { isTagged, retention });
  }

  #delete({ id }: ModelVersion): void {
    const actor = { name: 'root', bypassesGovernance: this.#pick([true, false]) };
    const isDone = this.#run('DeleteVersion', { versioning: 'enabled', versionId: id, actor });
    strictEqual(isDone, this.#model.mayRemove(id, actor.bypassesGovernance));
    if (isDone) this.#model.remove(id);
  }

  #update(version: ModelVersion): void {
    if (version.isMarker) return;
    const flag = this.#pick([true, false]);
    const retention = this.#retention();
    const actor = { name: 'root', bypassesGovernance: flag };
    const [args, effect, isAllowed] = this.#pick([
      [{ tags: tagsOf(flag) }, { isTagged: flag }, true],
      [{ isHeld: flag }, { isHeld: flag }, true],
      [
        { retention: retention ?? null, actor },
        { retention },
        this.#model.mayRetain(version, retention, flag),
      ],
    ] as const);
    strictEqual(
      this.#run('UpdateVersion', { versionId: version.id, change: 'here', ...args }),
      isAllowed,
    );
    if (isAllowed) Object.assign(version, effect);
  }

  #passTime(): void {
    this.#model.nowMs += this.#random.below(48) * HOUR;
    this.#clockError = { node: this.#pick(NODES), ms: this.#pick([-400, -1, 0, 1, 400]) * DAY };
    this.#majority.start();
  }

  /** Scans for due actions with one version per page, so that every page boundary is tested. */
  #scan(): void {
    const planner = new LifecyclePlanner(this.#bucket, DAY);
    const nowMs = this.#time.now();
    this.#heads.forEach((head, place) => {
      const versions = [{ key: head.key, isLatest: place === 0, head }];
      const [planned] = planner.plan(
        { versions, isKeyComplete: head === this.#heads.at(-1) },
        nowMs,
      );
      const action = dueAction(planned!.actions, nowMs);
      strictEqual(action && nameOf(action), this.#model.allowed(head.versionId)[0] ?? null);
      if (action !== null) this.#queued.push([head, action, this.#index]);
    });
  }

  /** Applies a queued action. It must succeed if nothing changed, and may only if still valid. */
  #applyQueued(): void {
    const [queued] = this.#queued.splice(this.#random.below(this.#queued.length), 1);
    if (queued === undefined) return;
    const [head, action, scannedIndex] = queued;
    const { versionId } = head;
    const isFresh = scannedIndex === this.#index;
    const args = {
      effect: action.effect,
      condition: action.condition,
      dueMs: action.dueMs,
      versionId,
      versioning: 'enabled',
      stamp: lifecycleStamp(head),
      data: null,
    };
    const name = nameOf(action);
    if (!this.#run('ApplyLifecycle', args)) {
      strictEqual(isFresh, false, `${name} was refused without a reason`);
      return;
    }
    strictEqual(this.#model.allowed(versionId).includes(name), true, `no rule allows ${name}`);
    if (name === 'delete') this.#model.remove(versionId);
    else if (name === 'add-marker') this.#model.add(this.#heads[0]!.versionId, { isMarker: true });
    else this.#model.find(versionId)!.storageClass = name;
  }

  /** Returns whether the command was applied. */
  #run(name: string, args: object): boolean {
    this.#index += 1;
    const command = { name, args: { precondition: null, ...ADDRESS, ...args } } as Command;
    let code = 'OK';
    try {
      this.#commands.execute(command, { index: this.#index, ...plainLogTime(this.#time.now()) });
    } catch (error) {
      if (!hasCode(error, 'OBJECT_LOCKED', 'PRECONDITION_FAILED')) throw error;
      ({ code } = error);
    }
    this.#outcomes.set(`${name} ${code}`, (this.#outcomes.get(`${name} ${code}`) ?? 0) + 1);
    this.#heads = this.#readHeads();
    return code === 'OK';
  }

  #readHeads(): readonly VersionHead[] {
    const { versions } = this.#commands.state;
    const at = addressOf(ADDRESS);
    const heads: VersionHead[] = [];
    for (let each = versions.current(at); each !== null; each = versions.predecessor(at, each))
      heads.push(each.head);
    return heads;
  }

  #openClock(): MajorityClock {
    const wallOf = (node: string): number =>
      this.#model.nowMs + (node === this.#clockError.node ? this.#clockError.ms : 0);
    const majority = new MajorityClock({
      nodeId: 'leader',
      voters: () => NODES,
      peerList: { peers: [] },
      clock: {
        ...systemClock,
        wallMs: () => wallOf('leader'),
        monotonicMs: () => this.#model.nowMs,
        schedule: () => () => undefined,
      },
      client: {
        queryLeaders(listener) {
          for (const node of NODES)
            listener(node, [{ group: 'root', term: 1, leader: null, wallMs: wallOf(node) }]);
          return NODES;
        },
      },
    });
    majority.start();
    return majority;
  }

  #retention(): Retention | undefined {
    const untilMs = this.#model.nowMs + (this.#random.below(120) + 0.5) * HOUR;
    return this.#pick([undefined, { mode: this.#pick(RETENTION_MODES), untilMs }]);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }
}

function tagsOf(isTagged: boolean): Record<string, string> {
  return isTagged ? { old: 'yes' } : {};
}

function nameOf({ effect }: LifecycleAction): string {
  return effect.kind === 'transition' ? effect.storageClass : effect.kind;
}

function bucketWith(modelRules: readonly ModelRule[]): BucketRecord {
  const rules = modelRules.map(({ of, needsTag, days, keeps, to }, index): LifecycleRule => ({
    id: `rule-${index}`,
    isEnabled: true,
    form: 'And',
    filter: { tags: tagsOf(needsTag), smallerThan: 1 },
    current: of === 'current' ? [{ days, storageClass: to }] : [],
    noncurrent: of === 'current' ? [] : [{ days, keeps, storageClass: to }],
  }));
  const configurations: BucketRecord['configurations'] = { lifecycle: JSON.stringify({ rules }) };
  return { versioning: 'enabled', configurations } as BucketRecord;
}
