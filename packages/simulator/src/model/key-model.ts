import type { BucketModel } from './bucket-model';
import { KeyHistory } from './key-history';
import type { Period } from './key-history';
import type { KeyInput, KeyOutput, Observation, Query } from './key-specification';

/**
 * How a key is used. It is also the first segment of its name.
 * - `hot`: clients contend for it. Keys of all other roles are written once.
 * - `shared`: once in each region, concurrently.
 * - `expiring`, `aging`, `cooling`: lifecycle expires it now, expires it later, or transitions it.
 */
export type KeyRole = 'hot' | 'once' | 'shared' | 'expiring' | 'aging' | 'cooling';
export type Encryption = 'SSE-S3' | 'SSE-KMS' | 'DSSE-KMS' | 'SSE-C';
/** A mutation's outcome. `rejected` had no effect. `unknown` may take effect later, or never. */
export type Outcome = KeyOutput | 'rejected' | 'unknown';
/** A version whose id a client has seen. It may have been deleted since. */
export type KnownVersion = Observation & { readonly id: string };

const MUTATIONS_MAX = 24;
/** Maximum pending or indeterminate mutations per key. Checking is exponential in them. */
const UNSETTLED_MAX = 4;
/** Lifecycle steps to expire a versioned key: add a marker, delete the version, then the marker. */
const EXPIRY_STEPS = 3;
const OK: KeyOutput = { result: 'ok' };

/** What the clients know of one key in one region. */
export class KeyModel {
  readonly bucket: BucketModel;
  readonly name: string;
  readonly role: KeyRole;
  readonly encryption: Encryption;
  readonly history: KeyHistory;
  /** The versions that clients have seen, by version id, in discovery order. */
  readonly known = new Map<string, KnownVersion>();
  /** False once the key's versions cannot be predicted. Reads must still return intact bodies. */
  isPredictable = true;
  /** True when the operator has accepted the loss of shards that this key may need. */
  mayBeUnreadable = false;
  /** True once the deletion of all the key's versions has begun. */
  isRetired = false;
  #mayExpire = false;

  constructor(bucket: BucketModel, name: string, encryption: Encryption) {
    this.bucket = bucket;
    this.name = name;
    this.role = name.slice(0, name.indexOf('/')) as KeyRole;
    this.encryption = encryption;
    this.history = new KeyHistory(bucket.isVersioned);
  }

  get label(): string {
    return `${this.bucket.label}/${this.name}`;
  }

  /** False when more mutations would make the linearizability check too expensive. */
  get takesMutations(): boolean {
    const { mutations } = this.history;
    const unsettled = [...mutations].filter(({ output }) => output === null);
    return !this.isRetired && mutations.size < MUTATIONS_MAX && unsettled.length < UNSETTLED_MAX;
  }

  /** Records that a mutation is sent now. Returns the function that records its outcome. */
  begin(input: KeyInput): (outcome: Outcome) => void {
    const { model } = this.bucket.home;
    // Removing a delete marker revives the object. The model cannot predict if it expires again.
    if (this.#mayExpire && input.kind === 'delete-version' && this.known.get(input.id)?.isMarker)
      this.isPredictable = false;
    const operation = this.history.begin(input, model.now());
    return (outcome) => {
      if (outcome === 'unknown') return;
      if (outcome === 'rejected') {
        this.history.mutations.delete(operation);
      } else {
        this.history.settle(operation, outcome, model.now());
        this.#learn(outcome.versions ?? []);
      }
      model.unchecked.add(this);
    };
  }

  observe(query: Query, versions: readonly Observation[], period: Period): void {
    // The other region also writes a `shared` key, and its versions can arrive at any time. So
    // record only reads by version id, of versions that this region's clients have already seen.
    if (this.role === 'shared' && !this.known.has(query.id ?? '')) return;
    this.history.observe(query, { result: 'ok', versions }, period);
    this.#learn(versions);
    this.bucket.home.model.unchecked.add(this);
  }

  /** Records that lifecycle may expire the key once the true, unskewed time reaches `dueWallMs`. */
  allowExpiry(dueWallMs: number): void {
    this.#mayExpire = true;
    const steps = this.bucket.isVersioned ? EXPIRY_STEPS : 1;
    for (let step = 0; step < steps; step += 1) this.begin({ kind: 'expire', dueWallMs });
  }

  /** Records that the key is restored to the state that it had at some moment in `period`. */
  rollBack(period: Period): void {
    if (this.history.mutationsIn({ ...period, toMs: Infinity }).length === 0) return;
    if (this.#mayExpire) this.isPredictable = false;
    this.begin({ kind: 'restore', label: this.#snapshot(period) })(OK);
  }

  /**
   * Records a point-in-time restore of the bucket to some moment in `to`. If it completed, the key
   * must be reverted, unless it was written `during` the restore or a version was deleted by id.
   */
  rewind(to: Period, during: Period, isComplete: boolean): void {
    const { history } = this;
    const later = history.mutationsIn({ ...to, toMs: Infinity });
    if (later.length === 0) return;
    if (this.role !== 'hot' && this.role !== 'once') this.isPredictable = false;
    // Extend `to` over writes in flight: a version's timestamp may precede its visibility.
    const toMs = Math.max(to.toMs, ...history.mutationsIn(to).map((each) => each.toMs));
    const isCertain =
      isComplete &&
      history.mutationsIn(during).length === 0 &&
      later.every(({ input }) => input.kind !== 'delete-version');
    const label = this.#snapshot({ ...to, toMs: Math.min(toMs, during.toMs) });
    const operation = history.begin({ kind: 'rewind', label }, during.fromMs);
    if (isCertain) history.settle(operation, OK, during.toMs);
  }

  #snapshot({ fromMs, toMs }: Period): number {
    const label = this.bucket.home.model.nextSerial();
    this.history.settle(this.history.begin({ kind: 'snapshot', label }, fromMs), OK, toMs);
    return label;
  }

  #learn(versions: readonly Observation[]): void {
    for (const { id, ...seen } of versions) {
      if (id === undefined) continue;
      const before = this.known.get(id);
      const isSame = this.bucket.isVersioned || before?.etag === seen.etag;
      this.known.set(id, { ...(isSame && before), ...seen, id });
    }
  }
}
