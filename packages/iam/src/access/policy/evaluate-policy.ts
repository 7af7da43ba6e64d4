import { conditionsHold } from './conditions/condition';
import type { Condition } from './conditions/condition';
import type { PatternElement, PolicyDocument, Statement } from './policy-document';
import { isUnresolved, matchesPattern } from './policy-pattern';
import type { VariableSource } from './policy-pattern';
import { matchPrincipal } from './policy-principal';
import type { PrincipalNames } from './policy-principal';

/** An action, its target, and the data for conditions. */
export interface PolicyQuery {
  /** The IAM action, in lower case. */
  readonly action: string;
  /** ARN of the target. '' for trust policies. Null asks whether any target could be allowed. */
  readonly resource: string | null;
  /** The target's ARNs under its bucket's former names. A match can deny access, never grant it. */
  readonly formerResources?: readonly string[] | undefined;
  readonly context: VariableSource;
  /** The names by which a policy may refer to the caller. Null for policies without principals. */
  readonly names: PrincipalNames | null;
  /** Caches the matching statements. Share it only among queries that differ just in target. */
  readonly known?: OpenStatements;
}

/**
 * The result of a policy. `allow-account` means that its Principal names the caller's account, not
 * the caller, so one of the caller's identity policies must allow the action too.
 */
export type PolicyVerdict = 'deny' | 'allow' | 'allow-account' | 'none';

/** A statement that matches the caller and action, with the checks still to run per resource. */
interface OpenStatement {
  readonly verdict: Exclude<PolicyVerdict, 'none'>;
  readonly resource: PatternElement | null;
  readonly conditions: readonly Condition[];
}

/** Each policy's statements that match the caller and action. Resources are not checked yet. */
export type OpenStatements = Map<PolicyDocument, readonly OpenStatement[]>;

/** Evaluates one policy. An explicit deny wins over every allow, in any order. */
export function evaluatePolicy(policy: PolicyDocument, query: PolicyQuery): PolicyVerdict {
  let verdict: PolicyVerdict = 'none';
  for (const statement of openStatements(policy, query)) {
    if (!concernsTarget(statement, query)) continue;
    if (statement.verdict === 'deny') return 'deny';
    if (statement.verdict === 'allow' || verdict === 'none') verdict = statement.verdict;
  }
  return verdict;
}

/** Evaluates several policies together. One allow is enough, unless any of them denies. */
export function evaluatePolicies(
  policies: readonly PolicyDocument[],
  query: PolicyQuery,
): PolicyVerdict {
  let verdict: PolicyVerdict = 'none';
  for (const policy of policies) {
    const found = evaluatePolicy(policy, query);
    if (found === 'deny') return 'deny';
    if (found === 'allow' || verdict === 'none') verdict = found;
  }
  return verdict;
}

function openStatements(policy: PolicyDocument, query: PolicyQuery): readonly OpenStatement[] {
  const known = query.known?.get(policy);
  if (known !== undefined) return known;
  const open: OpenStatement[] = [];
  for (const statement of policy.statements) {
    const verdict = verdictOf(statement, query);
    if (verdict === 'none') continue;
    const conditions = statement.conditions.filter((condition) => condition.isAboutTarget);
    open.push({ verdict, resource: statement.resource, conditions });
  }
  query.known?.set(policy, open);
  return open;
}

/** Returns the effect of the statement on targets that match its resource and its conditions. */
function verdictOf(
  { action, principal, effect, conditions }: Statement,
  query: PolicyQuery,
): PolicyVerdict {
  if (lists(action, query.action, noVariables) === action.isNegated) return 'none';
  let isForAccount = false;
  if (principal !== null) {
    const match = query.names === null ? 'none' : matchPrincipal(principal, query.names);
    if (match === 'none') return 'none';
    isForAccount = match === 'account';
  }
  const ofRequest = conditions.filter((condition) => !condition.isAboutTarget);
  if (!conditionsHold(ofRequest, query.context, effect === 'Deny')) return 'none';
  if (effect === 'Deny') return 'deny';
  return isForAccount ? 'allow-account' : 'allow';
}

function concernsTarget(
  { verdict, resource, conditions }: OpenStatement,
  query: PolicyQuery,
): boolean {
  // A null resource asks "could any resource be allowed?", so every Allow matches and no Deny.
  if (query.resource === null) return verdict !== 'deny';
  if (resource !== null) {
    // A match restricts access in a Deny's Resource or an Allow's NotResource. There, also match a
    // bucket's former names, so that renaming it does not lift the restriction.
    const isRestriction = (verdict === 'deny') !== resource.isNegated;
    const isListed =
      lists(resource, query.resource, query.context) ||
      (isRestriction &&
        query.formerResources?.some((arn) => lists(resource, arn, query.context)) === true);
    if (isListed === resource.isNegated) return false;
    // An unresolved variable matches nothing, so in a `NotResource` it would allow everything.
    const isUnclear = (): boolean =>
      resource.patterns.some((pattern) => isUnresolved(pattern, query.context));
    if (verdict !== 'deny' && resource.isNegated && isUnclear()) return false;
  }
  return conditionsHold(conditions, query.context, verdict === 'deny');
}

function lists(element: PatternElement, text: string, variables: VariableSource): boolean {
  return element.patterns.some((pattern) => matchesPattern(pattern, text, variables));
}

const noVariables: VariableSource = () => undefined;
