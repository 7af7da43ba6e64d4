/**
 * On AWS, only users have access keys. Here, somebody who has signed in through OpenID Connect can
 * have them too. Such a key acts as the role, with the claims and tags of that sign-in.
 */
import { hash } from 'node:crypto';

import type { AccessKeyRecord } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

import { subjectOf } from '../../access/principals/lineage';
import { entityIdOf } from '../../access/principals/principal';
import { QueryError } from '../query/query-error';
import type { IamCall } from './iam-action';

/** A web identity's access key expires, because its provider never tells us that a person left. */
const KEY_MS = 30 * DAY_MS;

/** Returns the name under which an OpenID caller manages its own access keys; otherwise null. */
export function webIdentityOf({ caller, parameters }: IamCall): string | null {
  const subject = subjectOf(caller.session?.claims);
  if (subject === undefined || parameters.optional('UserName') !== null) return null;
  // Identify the person by role and OpenID subject, not by the freely chosen session name.
  return `${entityIdOf(caller)}:${hash('sha256', JSON.stringify(subject)).slice(0, 32)}`;
}

/** For administrators, the user name `role:NAME` stands for all web identities of that role. */
export function namedRole({ parameters }: IamCall): string | null {
  return /^role:([\w+=,.@-]{1,64})$/.exec(parameters.optional('UserName') ?? '')?.[1] ?? null;
}

/**
 * The OpenID sign-in that a new key will act as.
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
