import type { RootKey } from '@azimuth/cluster-client';
import type { Random } from '@azimuth/common';
import { LINEAGE_LENGTH_MAX } from '@azimuth/records';
import type { IdentityChange, Lineage } from '@azimuth/records';

import type { Conditions } from '../../access/authorize';
import type { Principal } from '../../access/principals/principal';
import type { Children } from '../query/query-document';
import { QueryError } from '../query/query-error';
import type { QueryParameters } from '../query/query-parameters';
import type { AccountIdentities } from './account-identities';

/** A call of the IAM API. It concerns only the account of the caller. */
export interface IamCall {
  readonly caller: Principal;
  readonly parameters: QueryParameters;
  readonly account: AccountIdentities;
  readonly nowMs: number;
  readonly random: Random;
  readonly rootKey: RootKey;
  /** The account whose root user has the access key from the server's settings. */
  readonly operatorAccountId: string;
  /** OpenID Connect providers may have `http:` URLs. This is for tests. */
  readonly allowsHttpProviders: boolean;
  /** Whether to record who created a key or role. False until all metadata nodes support that. */
  readonly storesLineage: boolean;
}

export interface IamOutcome {
  /** Identity changes, committed atomically and only if the call's snapshot is still current. */
  readonly changes: readonly IdentityChange[];
  /** The children of the XML result element. Null for actions without a result. */
  readonly result: Children | null;
}

/** One action of the IAM API: a pure function from the call to its changes and its response. */
export interface IamAction {
  /** ARN of the entity that the action applies to, whether it exists or not. */
  resource(call: IamCall): string;
  /** Condition keys for this action only. */
  readonly conditions?: (call: IamCall) => Conditions;
  /** Computes the action's changes and result. @throws QueryError */
  run(call: IamCall): IamOutcome;
}

/** IAM actions by exact API name. Each needs the permission `iam:` plus its name. */
export type IamActions = Readonly<Record<string, IamAction>>;

export function response(result: Children, ...changes: readonly IdentityChange[]): IamOutcome {
  return { changes, result };
}

export function done(...changes: readonly IdentityChange[]): IamOutcome {
  return { changes, result: null };
}

/**
 * Returns the caller and the chain of principals that created its credentials, to store with a new
 * access key or trust policy. Revoking any of them then also revokes that key or policy.
 *
 * @param timeMs when the key or policy is created. A revocation covers only what was created since
 *   a given time; null makes it apply whatever that time is.
 * @throws QueryError LimitExceeded for too many principals. Truncating the chain instead would let
 *   the key or policy survive the revocation of a dropped principal.
 */
export function derivedBy(call: IamCall, timeMs: number | null): { lineage?: Lineage } {
  const { lineage = [] } = call.caller;
  if (!call.storesLineage) return {};
  if (lineage.length > LINEAGE_LENGTH_MAX)
    throw new QueryError(
      'LimitExceeded',
      `These credentials derive from more than ${LINEAGE_LENGTH_MAX} principals. Use others.`,
    );
  return { lineage: lineage.map((each) => ({ ...each, timeMs: each.timeMs ?? timeMs })) };
}

const ID_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
const ID_RANDOM_LENGTH = 17;
const KEY_ID_RANDOM_LENGTH = 16;
const SECRET_BYTES = 30;

/** A unique id: the prefix and 17 random characters (85 bits), so ids do not collide. */
export function newId(prefix: 'AIDA' | 'AGPA' | 'AROA' | 'ANPA', random: Random): string {
  return `${prefix}${randomLetters(random, ID_RANDOM_LENGTH)}`;
}

/** A new access key: `AKIA…` for a stored one, `ASIA…` for a session. */
export function newCredentials(prefix: 'AKIA' | 'ASIA', random: Random) {
  const accessKeyId = `${prefix}${randomLetters(random, KEY_ID_RANDOM_LENGTH)}`;
  return { accessKeyId, secretKey: random.bytes(SECRET_BYTES).toString('base64') };
}

function randomLetters(random: Random, length: number): string {
  return Array.from({ length }, () => ID_ALPHABET[random.below(ID_ALPHABET.length)]).join('');
}
