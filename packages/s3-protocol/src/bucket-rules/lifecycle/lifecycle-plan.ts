import { required } from '@azimuth/common';
import { ACCESS_TIERS } from '@azimuth/records';
import type {
  AccessTier,
  BucketRecord,
  LifecycleCondition,
  LifecycleEffect,
  ListVersionEntry,
  VersionHead,
} from '@azimuth/records';

import { hasSizeFilter, matchesFilter } from '../object-filter';
import { hasLock, HELD_UNTIL_MS, lockEndMs } from '../object-lock';
import { abandonedCopies, awaitsCopy } from '../replication';
import { idleSinceMs, isMonitored, tierRulesOf } from './intelligent-tiering';
import type { TierRule } from './intelligent-tiering';
import { dueMsOf, lifecycleOf, lifecycleRulesFor } from './lifecycle';
import type { LifecycleRule, LifecycleStep, RuleDate } from './lifecycle';
import {
  INTELLIGENT_TIERING,
  isArchived,
  mayTransition,
  TRANSITION_BYTES_MIN,
  TRANSITION_CLASSES,
} from './storage-class';

/** The rule id of an action that no lifecycle rule caused, such as Intelligent-Tiering moves. */
const NO_RULE = '';
const ANYWHERE: LifecycleCondition = { place: 'any' };

export interface LifecycleAction extends RuleDate {
  readonly effect: LifecycleEffect;
  readonly condition: LifecycleCondition;
}

/** A version's lifecycle actions. `dueMs` is Infinity during a lock hold or replication. */
export interface PlannedVersion {
  readonly head: VersionHead;
  readonly actions: readonly LifecycleAction[];
  /** Set while `actions` wait for the version to be replicated: their earliest due time (L-20). */
  readonly waitsFromMs?: number;
}

/**
 * Computes the transitions and expirations of a bucket's versions, for both the background scan and
 * the dry-run preview. It needs constant memory, however many versions a key has.
 */
export class LifecyclePlanner {
  readonly #bucket: BucketRecord;
  readonly #dayMs: number;
  readonly #tierRules: readonly TierRule[];
  #successorMs = Infinity;
  /** Noncurrent versions of the key seen so far. The scan goes from newest to oldest. */
  #newer = 0;

  constructor(bucket: BucketRecord, dayMs: number) {
    this.#bucket = bucket;
    this.#dayMs = dayMs;
    this.#tierRules = tierRulesOf(bucket);
  }

  /**
   * Yields the lifecycle actions for the next page of a listing (keys ascending, versions newest
   * first). One version may take milliseconds, so a generator lets the caller pause in between.
   */
  *plan(
    {
      versions,
      isKeyComplete,
    }: {
      readonly versions: readonly Pick<ListVersionEntry, 'key' | 'isLatest' | 'head'>[];
      readonly isKeyComplete: boolean;
    },
    nowMs: number,
  ): Generator<PlannedVersion> {
    for (const [index, entry] of versions.entries()) {
      const head = required(entry.head, 'head of a listed version');
      const next = versions[index + 1];
      const isOldest = next === undefined ? isKeyComplete : next.key !== head.key;
      const actions = this.#ofClass(head, nowMs);
      for (const rule of lifecycleRulesFor(this.#bucket, head)) {
        if (!entry.isLatest) actions.push(...this.#ofNoncurrent(head, rule, nowMs));
        else if (!head.isDeleteMarker) actions.push(...this.#ofCurrent(head, rule));
        else if (isOldest) actions.push(...this.#ofLoneMarker(head, rule));
      }
      this.#newer = entry.isLatest ? 0 : this.#newer + 1;
      this.#successorMs = head.lastModifiedMs;
      yield this.#finish(head, actions);
    }
  }

  #finish(head: VersionHead, all: readonly LifecycleAction[]): PlannedVersion {
    const actions = earliestOfEach(possibleOf(all, head)).map((action) => delayed(action, head));
    if (!awaitsCopy(head, abandonedCopies(this.#bucket, head))) return { head, actions };
    return {
      head,
      actions: actions.map((action) => ({ ...action, dueMs: Infinity })),
      waitsFromMs: Math.min(...actions.map(({ dueMs }) => dueMs)),
    };
  }

  /** Returns a lifecycle rule's transitions and expiration for a current version (L-15). */
  #ofCurrent(head: VersionHead, rule: LifecycleRule): readonly LifecycleAction[] {
    const kind = this.#bucket.versioning === 'unversioned' ? 'delete' : 'add-marker';
    return rule.current
      .filter((step) => this.#isLargeEnough(head, rule, step))
      .map((step) => ({
        rule: rule.id,
        dueMs: dueMsOf(step, head.lastModifiedMs, this.#dayMs),
        effect: transitionOf(step) ?? { kind },
        condition: { place: 'current' },
      }));
  }

  /** Returns a lifecycle rule's transitions and expiration for a noncurrent version (L-7, L-8). */
  #ofNoncurrent(head: VersionHead, rule: LifecycleRule, nowMs: number): readonly LifecycleAction[] {
    const today = Math.floor(nowMs / this.#dayMs);
    return rule.noncurrent
      .filter((step) => this.#newer >= (step.keeps ?? 0) && this.#isLargeEnough(head, rule, step))
      .map((step) => ({
        rule: rule.id,
        dueMs: dueMsOf(step, this.#successorMs, this.#dayMs),
        effect: transitionOf(step) ?? { kind: 'delete' },
        condition: {
          place: 'noncurrent',
          sinceMsMax: (today - (step.days ?? 0)) * this.#dayMs,
          newerMin: step.keeps ?? 0,
        },
      }));
  }

  /** Returns the actions that remove a delete marker with no versions under it (L-15, L-16). */
  #ofLoneMarker({ lastModifiedMs }: VersionHead, rule: LifecycleRule): readonly LifecycleAction[] {
    const steps: readonly LifecycleStep[] =
      rule.removesMarkers === true ? [{ dateMs: lastModifiedMs }] : rule.current;
    return steps
      .filter(({ storageClass }) => storageClass === undefined)
      .map((step) => ({
        rule: rule.id,
        dueMs: dueMsOf(step, lastModifiedMs, this.#dayMs),
        effect: { kind: 'delete' },
        condition: { place: 'only' },
      }));
  }

  /** Whether a version meets the minimum object size for a lifecycle transition (L-11). */
  #isLargeEnough(
    head: VersionHead,
    { filter }: LifecycleRule,
    { storageClass }: LifecycleStep,
  ): boolean {
    if (
      storageClass === undefined ||
      head.sizeBytes >= TRANSITION_BYTES_MIN ||
      hasSizeFilter(filter)
    )
      return true;
    return (
      lifecycleOf(this.#bucket)?.minimumSize === 'varies_by_storage_class' &&
      isArchived({ storageClass })
    );
  }

  #ofClass(head: VersionHead, nowMs: number): LifecycleAction[] {
    if (isMonitored(head)) return this.#ofTiers(head, nowMs);
    if (!isArchived(head) || head.transitionedMs !== undefined) return [];
    // To be fast, a PUT to an archive class skips compression. This transition does it (S-11).
    const effect = { kind: 'transition', storageClass: head.storageClass } as const;
    return [{ rule: NO_RULE, dueMs: head.lastModifiedMs, effect, condition: ANYWHERE }];
  }

  /** Plans a version's Intelligent-Tiering transitions, both those due now and future ones. */
  #ofTiers(head: VersionHead, nowMs: number): LifecycleAction[] {
    if (head.restore !== undefined) return [];
    const sinceMs = idleSinceMs(head, this.#dayMs);
    const moves = [
      { tier: ACCESS_TIERS[0], dueMs: head.accessedMs ?? head.lastModifiedMs },
      ...this.#tierRules
        .filter(({ filter }) => matchesFilter(filter, head))
        .map(({ tier, days }) => ({ tier, dueMs: sinceMs + days * this.#dayMs })),
    ];
    const present = coldnessOf(head.accessTier);
    const reached = moves.filter(({ dueMs }) => dueMs <= nowMs).map(({ tier }) => coldnessOf(tier));
    // The warmest tier allowed: the coldest one that is already due. An archived version also stays
    // at least as cold as it is, because only a restore may take it out of the archive.
    const warmest = Math.max(...reached, isArchived(head) ? present : 0);
    return moves
      .filter(({ tier }) => coldnessOf(tier) >= warmest && coldnessOf(tier) !== present)
      .map(({ tier, dueMs }) => ({
        rule: NO_RULE,
        dueMs,
        effect: { kind: 'transition', storageClass: INTELLIGENT_TIERING, accessTier: tier },
        condition: ANYWHERE,
      }));
  }
}

/** Returns the due action with the highest precedence (deletion first, L-14), or null. */
export function dueAction(
  actions: readonly LifecycleAction[],
  nowMs: number,
): LifecycleAction | null {
  const due = actions.filter(({ dueMs }) => dueMs <= nowMs);
  return due.sort((a, b) => rankOf(b) - rankOf(a) || a.dueMs - b.dueMs)[0] ?? null;
}

/** Fingerprints a version, so that a planned action commits only if it is unchanged (L-17). */
export function lifecycleStamp(head: VersionHead): string {
  const { sequence, etag, changed, storageClass, transitionedMs, accessTier, accessedMs, restore } =
    head;
  return JSON.stringify([
    sequence,
    etag,
    changed,
    storageClass,
    transitionedMs,
    accessTier,
    accessedMs,
    restore?.tier,
    // Encrypting a version must change its fingerprint. Otherwise a storage class transition that
    // began earlier could still commit its plaintext copy.
    ...(head.encryption === undefined ? [] : ['encrypted']),
  ]);
}

/** Ranks actions, highest first: deletion, transition, delete marker, automatic tiering. */
function rankOf({ rule, effect }: LifecycleAction): number {
  if (effect.kind !== 'transition')
    return effect.kind === 'delete' ? TRANSITION_CLASSES.length + 1 : 0;
  if (rule === NO_RULE) return coldnessOf(effect.accessTier) - ACCESS_TIERS.length;
  return TRANSITION_CLASSES.indexOf(effect.storageClass) + 1;
}

function coldnessOf(tier: AccessTier = ACCESS_TIERS[0]): number {
  return ACCESS_TIERS.indexOf(tier);
}

function transitionOf({ storageClass }: LifecycleStep): LifecycleEffect | null {
  return storageClass === undefined ? null : { kind: 'transition', storageClass };
}

/**
 * Drops the transitions that S3 forbids (L-13), and those that lose a conflict between rules. Of
 * two due transitions, the class listed later in `TRANSITION_CLASSES` wins (L-14). A transition to
 * the version's current class changes nothing, but still competes with those due by its own date.
 */
function possibleOf(all: readonly LifecycleAction[], head: VersionHead): LifecycleAction[] {
  const isByRule = ({ rule }: LifecycleAction): boolean => rule !== NO_RULE;
  const winners = all.filter(
    (each) =>
      isByRule(each) &&
      each.effect.kind === 'transition' &&
      each.effect.storageClass === head.storageClass,
  );
  const [winner] = winners;
  const wonMs = winners.reduce((latest, { dueMs }) => Math.max(latest, dueMs), -Infinity);
  return all.filter((action) => {
    const { effect, dueMs } = action;
    if (effect.kind !== 'transition' || !isByRule(action)) return true;
    if (head.isDeleteMarker || !mayTransition(head, effect.storageClass)) return false;
    return winner === undefined || dueMs > wonMs || rankOf(winner) <= rankOf(action);
  });
}

/** Of the lifecycle actions with the same effect, keeps only the one that is due first. */
function earliestOfEach(actions: readonly LifecycleAction[]): readonly LifecycleAction[] {
  if (actions.length < 2) return actions;
  const byRank = new Map<number, LifecycleAction>();
  for (const action of actions) {
    const rank = rankOf(action);
    if (action.dueMs < (byRank.get(rank)?.dueMs ?? Infinity) || !byRank.has(rank))
      byRank.set(rank, action);
  }
  return [...byRank.values()];
}

/** Postpones a lifecycle deletion until the version's Object Lock ends (O-24). */
function delayed(action: LifecycleAction, head: VersionHead): LifecycleAction {
  if (action.effect.kind !== 'delete' || !hasLock(head)) return action;
  return {
    ...action,
    dueMs: Math.max(action.dueMs, lockEndMs(head) === HELD_UNTIL_MS ? Infinity : lockEndMs(head)),
  };
}
