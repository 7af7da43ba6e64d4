import type { PolicyVerdict } from './evaluate-policy';
import { evaluatePolicy } from './evaluate-policy';
import { parsePolicyDocument } from './parse-policy';
import type { VariableSource } from './policy-pattern';
import type { PrincipalNames } from './policy-principal';

export interface TrustQuery {
  /** The STS action, such as `sts:AssumeRole` or `sts:AssumeRoleWithWebIdentity`. */
  readonly action: string;
  /** The caller's names, from `namesOf` or {@link webIdentityNames}. */
  readonly names: PrincipalNames;
  /** Condition keys by lower-case name: `aws:*`, `sts:*`, `issuer.example.com:sub`. */
  readonly context: VariableSource;
}

/**
 * Evaluates the trust policy of a role.
 *
 * - `allow-account`: it trusts the caller's account, so the caller's identity policies must allow
 *   the action too.
 * - `allow`: it names the caller. If the role and the caller have the same account, the caller
 *   needs no other permission.
 *
 * @throws S3Error MalformedPolicy for a document that could not have been stored.
 */
export function evaluateTrustPolicy(document: string, query: TrustQuery): PolicyVerdict {
  const policy = parsePolicyDocument(document, 'trust');
  const { action, names, context } = query;
  return evaluatePolicy(policy, { action: action.toLowerCase(), resource: '', names, context });
}

/** The principal names of a web identity: only its provider, until it has assumed a role. */
export function webIdentityNames(providerArn: string): PrincipalNames {
  return {
    isRoot: false,
    accountId: '',
    canonicalId: '',
    arns: [],
    ids: [],
    provider: providerArn,
  };
}
