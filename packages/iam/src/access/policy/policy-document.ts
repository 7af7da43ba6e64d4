import type { Condition } from './conditions/condition';
import type { PolicyPattern } from './policy-pattern';
import type { PrincipalElement } from './policy-principal';

/**
 * The kind of a policy.
 *
 * - `identity`: of a user, group or role, a managed policy, a session policy or a boundary.
 * - `resource`: of a bucket.
 * - `trust`: says who may assume a role.
 */
export type PolicyKind = 'identity' | 'resource' | 'trust';

/** A list of actions or resources, or everything except the list. */
export interface PatternElement {
  readonly isNegated: boolean;
  readonly patterns: readonly PolicyPattern[];
}

export interface Statement {
  readonly sid: string | null;
  readonly effect: 'Allow' | 'Deny';
  /** Whom the statement applies to. Null in identity policies, which apply to their holders. */
  readonly principal: PrincipalElement | null;
  readonly action: PatternElement;
  /** The statement's resources. Null in trust policies, which apply to their role. */
  readonly resource: PatternElement | null;
  readonly conditions: readonly Condition[];
}

export interface PolicyDocument {
  readonly kind: PolicyKind;
  readonly version: '2008-10-17' | '2012-10-17';
  readonly statements: readonly Statement[];
  /** A condition or variable needs the tags of the target object. */
  readonly readsObjectTags: boolean;
}
