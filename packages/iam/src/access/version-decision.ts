import { haveSameTraits, traitsOf } from '@azimuth/records';
import type { VersionHead, VersionTraits } from '@azimuth/records';

/** Looks up the version that the caller wants to use. Null when there is none. */
export type FindHead = () => Promise<VersionHead | null>;

/**
 * Checks one permission. Returns undefined if it is granted synchronously.
 *
 * @throws S3Error if it is denied.
 */
export type PermissionCheck = (object: FindHead) => Promise<void> | undefined;

/** A write's precondition: the object must still match the version that it was authorized on. */
export interface DecisionCondition {
  readonly decidedOn?: VersionTraits | null;
}

const HOLDS_FOR_ALL: DecisionCondition = {};

/**
 * The permissions of a caller for one object, and the version on which they were decided. The owner
 * may give the key another ACL, other tags or another version at any time. Therefore:
 *
 * D1 Code that looks the object up to show it must confirm the decision for the version that it
 *    found.
 * D2 Code that changes the object must send `condition` along. The metadata service refuses the
 *    change if the condition does not hold.
 * D3 All permissions of a request are decided on the same version.
 * D4 When no rule asks for the version, the decision holds for every version and needs no lookup.
 */
export class VersionDecision {
  readonly #find: FindHead;
  readonly #checks: PermissionCheck[] = [];
  /** The version that was decided on. Undefined until a rule needs it. */
  #version: VersionHead | null | undefined;

  constructor(find: FindHead) {
    this.#find = find;
  }

  /** Runs a permission check now, and again whenever `confirm` repeats the decision. */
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
   * Authorizes again for `found`, unless its owner, ACL, tags and kind match the version checked.
   *
   * @throws as `require`.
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
