import { haveSameTraits, traitsOf } from '@azimuth/records';
import type { VersionHead, VersionTraits } from '@azimuth/records';

/** Looks up the version that the caller wants to use. Null when there is none. */
export type FindHead = () => Promise<VersionHead | null>;

/** Checks one permission, synchronously if possible. @throws S3Error if it is denied */
export type PermissionCheck = (object: FindHead) => Promise<void> | undefined;

/** A write's precondition: the tags, ACL and owner that authorized it must be unchanged. */
export interface DecisionCondition {
  readonly decidedOn?: VersionTraits | null;
}

const HOLDS_FOR_ALL: DecisionCondition = {};

/**
 * Authorizes a caller for one object, and remembers the version that the decision was based on. The
 * object's ACL, tags or current version may change at any time. Therefore:
 *
 * D1 A read must call `confirm` with the version that it is about to return.
 * D2 A write must send `condition`. The metadata service rejects it if that no longer holds.
 * D3 All permissions of a request are decided on the same version.
 * D4 If no access rule depends on the version, the decision holds for all and needs no lookup.
 */
export class VersionDecision {
  readonly #find: FindHead;
  readonly #checks: PermissionCheck[] = [];
  /** The version that access was checked against. Null if none exists; undefined if unread. */
  #version: VersionHead | null | undefined;

  constructor(find: FindHead) {
    this.#find = find;
  }

  /** Runs a permission check, and keeps it for `confirm` to rerun if the object changed. */
  require(check: PermissionCheck): Promise<void> | undefined {
    this.#checks.push(check);
    return check(this.#object);
  }

  get condition(): DecisionCondition {
    const version = this.#version;
    if (version === undefined) return HOLDS_FOR_ALL;
    return { decidedOn: version === null ? null : traitsOf(version) };
  }

  /**
   * Reruns the permission checks on `found`, if it differs from the version that they last saw in
   * owner, ACL, tags or being a delete marker. Rejects if a check now fails.
   */
  confirm(found: VersionHead | null): Promise<void> | undefined {
    if (this.#version === undefined || haveSameTraits(this.#version, found)) return undefined;
    this.#version = found;
    return this.#recheck();
  }

  async #recheck(): Promise<void> {
    for (const check of this.#checks) await check(this.#object);
  }

  readonly #object: FindHead = async () => {
    if (this.#version === undefined) this.#version = await this.#find();
    return this.#version;
  };
}
