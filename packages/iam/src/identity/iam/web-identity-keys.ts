/**
 * Access keys for people who assumed a role through OpenID Connect, an extension to AWS IAM. Such a
 * key acts as that role, with the claims and tags of the session that created it.
 */
import { hash } from 'node:crypto';

import type { AccessKeyRecord } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

import { subjectOf } from '../../access/principals/lineage';
import { entityIdOf } from '../../access/principals/principal';
import { QueryError } from '../query/query-error';
import type { IamCall } from './iam-action';

/** Lifetime of an OpenID user's access key. Finite, as we never learn that a user was removed. */
const KEY_MS = 30 * DAY_MS;

/** The owner id of the caller's access keys, if it uses OpenID and passes no `UserName`. */
export function webIdentityOf({ caller, parameters }: IamCall): string | null {
  const subject = subjectOf(caller.session?.claims);
  if (subject === undefined || parameters.optional('UserName') !== null) return null;
  // Identify the person by role and OpenID subject, not by the freely chosen session name.
  return `${entityIdOf(caller)}:${hash('sha256', JSON.stringify(subject)).slice(0, 32)}`;
}

/** Returns NAME if `UserName` is `role:NAME`, meaning the access keys of a role's OpenID users. */
export function namedRole({ parameters }: IamCall): string | null {
  return /^role:([\w+=,.@-]{1,64})$/.exec(parameters.optional('UserName') ?? '')?.[1] ?? null;
}

/**
 * Returns the caller's OpenID identity, to store with an access key that the caller is creating.
 * @throws QueryError AccessDenied unless the caller is a role session without session policies
 */
export function keptIdentity({ caller, nowMs }: IamCall): AccessKeyRecord['webIdentity'] {
  const { session, roleName, userId } = caller;
  if (
    session === null ||
    roleName === null ||
    session.isStored === true ||
    session.policies.length > 0
  )
    throw new QueryError(
      'AccessDenied',
      'Sign in without a session policy to create an access key.',
    );
  const { claims, tags } = session;
  const [roleId, sessionName] = [entityIdOf(caller), userId.slice(userId.indexOf(':') + 1)];
  return { roleName, roleId, sessionName, claims, tags, expiresMs: nowMs + KEY_MS };
}
