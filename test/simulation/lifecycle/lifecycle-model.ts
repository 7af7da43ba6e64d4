/** A reference model of Object Lock and lifecycle for one key. It shares no product code. */
import type { Retention } from '@azimuth/records';

export const DAY = 86_400_000;
/** The targets of transitions, coldest first. */
export const CLASSES = ['DEEP_ARCHIVE', 'GLACIER', 'GLACIER_IR'];

export interface ModelVersion {
  readonly id: string;
  readonly createdMs: number;
  readonly isMarker: boolean;
  isTagged: boolean;
  isHeld: boolean;
  storageClass: string;
  retention: Retention | undefined;
}

export interface ModelRule {
  readonly of: 'current' | 'noncurrent';
  readonly needsTag: boolean;
  readonly days: number;
  readonly keeps: number;
  /** The target storage class of a transition. Undefined for an expiration. */
  readonly to: string | undefined;
}

export class LifecycleModel {
  /** The key's versions, newest first. */
  versions: ModelVersion[] = [];
  /** The true time. It is never midnight, and no retention ends exactly at it. */
  nowMs = Date.UTC(2030, 0, 1, 0, 30);
  readonly #rules: readonly ModelRule[];

  constructor(rules: readonly ModelRule[]) {
    this.#rules = rules;
  }

  find(id: string): ModelVersion | undefined {
    return this.versions.find((version) => version.id === id);
  }

  add(id: string, more: Partial<ModelVersion>): void {
    this.remove(id);
    const plain = { isMarker: false, isTagged: false, isHeld: false, retention: undefined };
    this.versions.unshift({
      id,
      createdMs: this.nowMs,
      storageClass: 'STANDARD',
      ...plain,
      ...more,
    });
  }

  remove(id: string): void {
    this.versions = this.versions.filter((version) => version.id !== id);
  }

  mayRemove(id: string, isBypass = false): boolean {
    const version = this.find(id);
    return (
      version === undefined || (!version.isHeld && this.mayRetain(version, undefined, isBypass))
    );
  }

  mayRetain(
    { retention }: ModelVersion,
    wanted: Retention | undefined,
    isBypass: boolean,
  ): boolean {
    if (retention === undefined || this.nowMs > retention.untilMs) return true;
    if (isBypass && retention.mode === 'GOVERNANCE') return true;
    return (
      wanted !== undefined && wanted.mode === retention.mode && wanted.untilMs >= retention.untilMs
    );
  }

  /** Everything that a rule allows for a version now. The action that wins comes first. */
  allowed(id: string): readonly string[] {
    const place = this.versions.findIndex((version) => version.id === id);
    const version = this.versions[place];
    if (version === undefined) return [];
    const sinceMs = this.versions[Math.max(0, place - 1)]!.createdMs;
    const midnights = Math.floor(this.nowMs / DAY) - Math.floor(sinceMs / DAY);
    const due = this.#rules
      .filter(({ of, keeps }) => (of === 'current' ? place === 0 : place > keeps))
      .filter(({ needsTag, days }) => midnights > days && (version.isTagged || !needsTag));
    const expires = due.some(({ to }) => to === undefined);
    const isLoneMarker = version.isMarker && this.versions.length === 1;
    const colder = CLASSES.slice(0, [...CLASSES, 'STANDARD'].indexOf(version.storageClass));
    return [
      ...(expires && (place > 0 || isLoneMarker) && this.mayRemove(id) ? ['delete'] : []),
      ...colder.filter((name) => !version.isMarker && due.some(({ to }) => to === name)),
      ...(expires && place === 0 && !version.isMarker ? ['add-marker'] : []),
    ];
  }
}
