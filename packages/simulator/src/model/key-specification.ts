/**
 * The sequential specification of one S3 key, for the linearizability check. It includes backup
 * restores and point-in-time rollbacks. Labels such as V-6 refer to docs/s3-rules.md.
 */
import type { SequentialModel } from '@azimuth/game-day';

import { sizeOf } from './content';
import type { Content } from './content';

/** The version id of every object in a bucket without versioning. */
export const NULL_ID = 'null';

export interface Retention {
  readonly mode: 'GOVERNANCE' | 'COMPLIANCE';
  readonly untilWallMs: number;
}

export interface Lock {
  readonly retention: Retention | null;
  readonly hasLegalHold: boolean;
}

export const UNLOCKED: Lock = { retention: null, hasLegalHold: false };

/** What a response reveals of an object version. An absent field is unknown. */
export interface Observation {
  readonly id?: string;
  readonly isMarker?: boolean;
  readonly content?: Content;
  readonly etag?: string;
  readonly sizeBytes?: number;
  readonly lock?: Lock;
}

export interface Put {
  readonly kind: 'put';
  readonly content: Content;
  /** The expected ETag; null when a client cannot compute it (E-5). */
  readonly etag: string | null;
  readonly lock: Lock;
  /** The ETag of `If-Match`, or null for `If-None-Match: *`. */
  readonly ifEtag?: string | null | undefined;
}

export type VersionChange = { readonly id: string } & (
  | { readonly kind: 'delete-version'; readonly bypass: boolean }
  | { readonly kind: 'retain'; readonly retention: Retention; readonly bypass: boolean }
  | { readonly kind: 'hold'; readonly isOn: boolean }
);

/** `read` returns the current object, or the version `id`. `list` returns all versions. */
export interface Query {
  readonly kind: 'read' | 'list';
  readonly id?: string | undefined;
}

export type KeyInput =
  | Put
  | VersionChange
  | Query
  | { readonly kind: 'delete'; readonly ifEtag?: string | undefined }
  /** Lifecycle expiry: adds a delete marker over a live object, else drops the oldest version. */
  | { readonly kind: 'expire'; readonly dueWallMs: number }
  /** `snapshot` saves the key's versions under `label`. The other two revert to that state. */
  | { readonly kind: 'snapshot' | 'restore' | 'rewind'; readonly label: number };

export interface KeyOutput {
  /** `refused`: by a condition or a lock. `missing`: the named version does not exist. */
  readonly result: 'ok' | 'refused' | 'missing';
  /** The versions that a query returned, or the one that a write created. */
  readonly versions?: readonly Observation[];
}

/** An operation's input, with its position in the key's history. */
export interface KeyCall {
  readonly input: KeyInput;
  /** The call's sequence number among all operations on the same object key. */
  readonly serial: number;
  /** The latest time at which the call can have taken effect, by the simulator's true clock. */
  readonly latestWallMs: number;
}

/** A version or delete marker. `id` and `etag` are null until a response has shown them. */
interface Version {
  /** The sequence number, within the key's history, of the call that created this version. */
  readonly serial: number;
  readonly id: string | null;
  readonly etag: string | null;
  readonly content: Content | null;
  readonly lock: Lock;
}

interface State {
  readonly isVersioned: boolean;
  /** The key's versions, newest first. */
  readonly versions: readonly Version[];
  readonly snapshots: readonly { readonly label: number; readonly versions: readonly Version[] }[];
}

/** The state after an operation; undefined when its output is impossible. */
type Next = State | undefined;

/** Returns the specification of a key in a bucket with or without versioning. */
export function keySpecification(isVersioned: boolean): SequentialModel<State, KeyCall, KeyOutput> {
  return {
    initial: { isVersioned, versions: [], snapshots: [] },
    step,
    fingerprint: (state) =>
      [state, ...state.snapshots].map(({ versions }) => versions.map(describe).join()).join('|'),
  };
}

function describe({ serial, id, etag, content, lock }: Version): string {
  return [serial, id, etag, content, lock === UNLOCKED ? '' : describeLock(lock)].join(' ');
}

function describeLock({ retention, hasLegalHold }: Lock): string {
  return [retention?.mode, retention?.untilWallMs, hasLegalHold].join(' ');
}

function step(state: State, call: KeyCall, output: KeyOutput | null): Next {
  const next = apply(state, call, output);
  // Prune a no-op with an unknown outcome: the checker already tries omitting such an operation.
  return output === null && next === state ? undefined : next;
}

function apply(state: State, call: KeyCall, output: KeyOutput | null): Next {
  const { input, serial, latestWallMs } = call;
  switch (input.kind) {
    case 'put':
    case 'delete':
      return write(state, input, serial, output);
    case 'delete-version':
    case 'retain':
    case 'hold':
      return change(state, input, latestWallMs, output);
    case 'read':
    case 'list':
      return observe(state, selectedBy(state, input), output);
    case 'expire':
      return latestWallMs < input.dueWallMs ? state : expire(state, call);
    case 'snapshot': {
      const snapshot = { label: input.label, versions: state.versions };
      const snapshots = [...state.snapshots, snapshot].sort((a, b) => a.label - b.label);
      return { ...state, snapshots };
    }
    case 'restore':
    case 'rewind':
      return revert(state, input, serial);
  }
}

function currentOf({ versions: [newest] }: Pick<State, 'versions'>): Version | undefined {
  return newest?.content === null ? undefined : newest;
}

function selectedBy(state: State, { kind, id }: Query): readonly Version[] {
  if (kind === 'list') return state.versions;
  return state.versions.filter((each) => (id ? each.id === id : each === currentOf(state)));
}

/** Models a PUT of `object` (V-4) or, if it is absent, a DELETE without a version id (V-6). */
function push(state: State, serial: number, object?: Omit<Version, 'id' | 'serial'>): State {
  const { content = null, etag = null, lock = UNLOCKED } = object ?? {};
  const version = { serial, id: null, content, etag, lock };
  if (state.isVersioned) return { ...state, versions: [version, ...state.versions] };
  return { ...state, versions: object === undefined ? [] : [{ ...version, id: NULL_ID }] };
}

type Write = Extract<KeyInput, { kind: 'put' | 'delete' }>;

function write(state: State, input: Write, serial: number, output: KeyOutput | null): Next {
  const holds = conditionHolds(input, currentOf(state));
  if (output !== null && output.result !== 'ok') return holds === true ? undefined : state;
  if (holds === false) return undefined;
  const next = push(state, serial, input.kind === 'put' ? input : undefined);
  return observe(next, next.versions.slice(0, 1), output);
}

/** Evaluates a write's precondition (C-5, C-6, C-10). Null if the current ETag is unknown. */
function conditionHolds({ kind, ifEtag }: Write, current: Version | undefined): boolean | null {
  if (ifEtag === undefined) return true;
  if (current === undefined) return ifEtag === null || kind === 'delete';
  if (ifEtag === null) return false;
  return current.etag === null ? null : current.etag === ifEtag;
}

/** Applies a version delete or lock change. A lock may expire late (clock lag), never early. */
function change(state: State, input: VersionChange, wallMs: number, out: KeyOutput | null): Next {
  const result = out?.result ?? 'ok';
  const target = state.versions.find(({ id }) => id === input.id);
  if (target === undefined)
    return result === (input.kind === 'delete-version' ? 'ok' : 'missing') ? state : undefined;
  if (result === 'refused') return forbids(target.lock, input, 0) ? state : undefined;
  if (result === 'missing' || forbids(target.lock, input, wallMs)) return undefined;
  const at = state.versions.indexOf(target);
  if (input.kind === 'delete-version')
    return { ...state, versions: state.versions.toSpliced(at, 1) };
  const lock =
    input.kind === 'hold'
      ? { ...target.lock, hasLegalHold: input.isOn }
      : { ...target.lock, retention: input.retention };
  return { ...state, versions: state.versions.with(at, { ...target, lock }) };
}

/** True when Object Lock forbids this change of a version (O-11 to O-15). */
function forbids({ retention, hasLegalHold }: Lock, input: VersionChange, wallMs: number): boolean {
  if (input.kind === 'hold') return false;
  if (input.kind === 'delete-version' && hasLegalHold) return true;
  if (retention === null || retention.untilWallMs <= wallMs) return false;
  if (retention.mode === 'GOVERNANCE' && input.bypass) return false;
  if (input.kind === 'delete-version') return true;
  const { mode, untilWallMs } = input.retention;
  return mode !== retention.mode || untilWallMs < retention.untilWallMs;
}

/** Lifecycle (L-15, O-24): adds a delete marker, or else drops the oldest version if unlocked. */
function expire(state: State, { serial, latestWallMs }: KeyCall): State {
  if (currentOf(state) !== undefined) return push(state, serial);
  const oldest = state.versions.at(-1);
  const deletion = { kind: 'delete-version', id: '', bypass: false } as const;
  if (oldest === undefined || forbids(oldest.lock, deletion, latestWallMs)) return state;
  return { ...state, versions: state.versions.slice(0, -1) };
}

/**
 * Reverts a key to a saved state. `restore` (from a backup) replaces all its versions. `rewind`
 * adds a copy of the version that was current then, without its Object Lock (V-30).
 */
function revert(state: State, input: Extract<KeyInput, { label: number }>, serial: number): Next {
  const snapshot = state.snapshots.find(({ label }) => label === input.label);
  if (snapshot === undefined) return undefined;
  const next = { ...state, snapshots: state.snapshots.filter((each) => each !== snapshot) };
  if (input.kind === 'restore') return { ...next, versions: snapshot.versions };
  const then = currentOf(snapshot);
  if (then?.content === currentOf(state)?.content) return next;
  return push(next, serial, then && { ...then, lock: UNLOCKED });
}

/** Adds a response's version ids and ETags to `state`. Returns undefined on a mismatch. */
function observe(state: State, expected: readonly Version[], output: KeyOutput | null): Next {
  if (output?.versions === undefined) return state;
  if (output.versions.length !== expected.length) return undefined;
  let next = state;
  for (const [index, seen] of output.versions.entries()) {
    const version = expected[index];
    if (version === undefined || !matches(version, seen)) return undefined;
    if (version.id === null && next.versions.some(({ id }) => id === seen.id)) return undefined;
    next = learn(next, version, seen);
  }
  return next;
}

function matches({ id, etag, content, lock }: Version, seen: Observation): boolean {
  const agree = <T>(a: T | null, b: T | undefined): boolean =>
    a === null || b === undefined || a === b;
  if (!agree(id, seen.id) || (content === null) !== (seen.isMarker === true)) return false;
  return (
    content === null ||
    (agree(content, seen.content) &&
      agree(etag, seen.etag) &&
      agree(sizeOf(content), seen.sizeBytes) &&
      (seen.lock === undefined || describeLock(lock) === describeLock(seen.lock)))
  );
}

function learn(state: State, version: Version, seen: Observation): State {
  const { id = version.id, etag = version.etag } = seen;
  if (id === version.id && etag === version.etag) return state;
  const update = <Holder extends Pick<State, 'versions'>>(holder: Holder): Holder => ({
    ...holder,
    versions: holder.versions.map((each) =>
      each.serial === version.serial ? { ...each, id, etag } : each,
    ),
  });
  return { ...update(state), snapshots: state.snapshots.map(update) };
}
