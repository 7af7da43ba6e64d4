import { isDictionary } from '@azimuth/common';

import { entityIdOf } from '../principals/principal';
import type { Principal } from '../principals/principal';
import { listOf } from './json-text';
import { malformedPolicy } from './malformed-policy';

/**
 * A principal as a policy names it.
 *
 * - `account`: the id of an account, or the ARN of its root.
 * - `id`: the unique id of a user or role, or of a session: `AROA…:name`.
 */
export type PolicyPrincipal =
  | { readonly kind: 'everybody' }
  | { readonly kind: 'account'; readonly accountId: string }
  | { readonly kind: 'id'; readonly id: string }
  | { readonly kind: 'arn'; readonly arn: string }
  | { readonly kind: 'canonical-user'; readonly canonicalId: string }
  | { readonly kind: 'service'; readonly service: string }
  | { readonly kind: 'federated'; readonly provider: string };

export interface PrincipalElement {
  /** True for `NotPrincipal`. */
  readonly isNegated: boolean;
  readonly principals: readonly PolicyPrincipal[];
}

/**
 * How a statement applies to the caller.
 *
 * - `direct`: it names the caller, or everybody.
 * - `account`: it names the caller's account. The account's own policies decide which of its users
 *   and roles may use the permission.
 */
export type PrincipalMatch = 'none' | 'account' | 'direct';

/** All names by which a policy may refer to the caller. */
export interface PrincipalNames {
  readonly isRoot: boolean;
  readonly accountId: string;
  readonly canonicalId: string;
  /** ARN of the user, or ARNs of the session and its role. */
  readonly arns: readonly string[];
  /** Unique ids of the user, or of the session and its role. They are never reused. */
  readonly ids: readonly string[];
  /** ARN of the identity provider that confirms a web identity. Null for all other callers. */
  readonly provider: string | null;
  readonly service?: string | undefined;
}

export function namesOf(principal: Principal, roleArn: string | null): PrincipalNames {
  const { kind, accountId, canonicalId, arn, userId } = principal;
  return {
    isRoot: kind === 'root',
    accountId,
    // An anonymous caller must match no `CanonicalUser` principal.
    canonicalId: kind === 'anonymous' ? '' : canonicalId,
    arns: kind === 'anonymous' ? [] : roleArn === null ? [arn] : [arn, roleArn],
    ids: kind === 'user' || kind === 'assumed-role' ? [userId, entityIdOf(principal)] : [],
    provider: null,
    service: principal.service,
  };
}

export function matchPrincipal(element: PrincipalElement, names: PrincipalNames): PrincipalMatch {
  if (element.isNegated) {
    // An account in `NotPrincipal` exempts only its root. Its users must be named (IAM guide).
    return element.principals.some((each) => isExempt(each, names)) ? 'none' : 'direct';
  }
  let match: PrincipalMatch = 'none';
  for (const each of element.principals) {
    const found = matchOne(each, names);
    if (found === 'direct') return 'direct';
    if (found === 'account') match = 'account';
  }
  return match;
}

function isExempt(principal: PolicyPrincipal, names: PrincipalNames): boolean {
  const match = matchOne(principal, names);
  return match === 'direct' || (match === 'account' && names.isRoot);
}

function matchOne(principal: PolicyPrincipal, names: PrincipalNames): PrincipalMatch {
  switch (principal.kind) {
    case 'everybody':
      return 'direct';
    case 'account':
      return names.accountId !== '' && principal.accountId === names.accountId ? 'account' : 'none';
    case 'canonical-user':
      return names.canonicalId !== '' && principal.canonicalId === names.canonicalId
        ? 'account'
        : 'none';
    case 'id':
      return directIf(names.ids.includes(principal.id));
    case 'arn':
      return directIf(names.arns.includes(principal.arn));
    case 'federated':
      return directIf(names.provider !== null && principal.provider === names.provider);
    case 'service':
      return directIf(principal.service === names.service);
  }
}

function directIf(isNamed: boolean): PrincipalMatch {
  return isNamed ? 'direct' : 'none';
}

const INVALID = 'Invalid principal in policy';
const ROOT_ARN = /^arn:aws:iam::(\d{12}):root$/;
/** `arn:aws:iam::123456789012:user/path/name`, or the ARN of a session. There are no wildcards. */
const PRINCIPAL_ARN =
  /^arn:aws:(?:iam::\d{12}:(?:user|role)|sts::\d{12}:(?:assumed-role|federated-user))\/[\w+=,.@/-]+$/;
const PRINCIPAL_ID = /^(?:AIDA[A-Z0-9]+|AROA[A-Z0-9]+(?::[\w+=,.@-]+)?)$/;

/** Parses a `Principal` or `NotPrincipal` element. @throws S3Error MalformedPolicy */
export function parsePrincipal(element: unknown, isNegated: boolean): PrincipalElement {
  if (element === '*') return { isNegated, principals: [{ kind: 'everybody' }] };
  if (!isDictionary(element)) throw malformedPolicy(INVALID);
  const principals: PolicyPrincipal[] = [];
  for (const [type, value] of Object.entries(element)) {
    for (const name of listOf(value)) {
      if (typeof name !== 'string' || name === '') throw malformedPolicy(INVALID);
      principals.push(parseOne(type, name));
    }
  }
  if (principals.length === 0) throw malformedPolicy(INVALID);
  return { isNegated, principals };
}

function parseOne(type: string, name: string): PolicyPrincipal {
  if (type === 'AWS') return parseAws(name);
  if (type === 'CanonicalUser' && /^[0-9a-f]{64}$/.test(name))
    return { kind: 'canonical-user', canonicalId: name };
  if (type === 'Service' && /^[a-z0-9.-]+$/.test(name)) return { kind: 'service', service: name };
  if (type === 'Federated' && /^[\w:/.-]+$/.test(name))
    return { kind: 'federated', provider: name };
  throw malformedPolicy(INVALID);
}

function parseAws(name: string): PolicyPrincipal {
  if (name === '*') return { kind: 'everybody' };
  const accountId = /^\d{12}$/.test(name) ? name : ROOT_ARN.exec(name)?.[1];
  if (accountId !== undefined) return { kind: 'account', accountId };
  if (PRINCIPAL_ID.test(name)) return { kind: 'id', id: name };
  if (PRINCIPAL_ARN.test(name)) return { kind: 'arn', arn: name };
  throw malformedPolicy(INVALID);
}
