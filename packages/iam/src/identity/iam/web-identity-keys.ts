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

/** We never hear that the provider has removed a person, so their keys must end by themselves. */
const KEY_MS = 30 * DAY_MS;

/** The holder of the caller's own keys; null unless a web identity asks for those. */
export function webIdentityOf({ caller, parameters }: IamCall): string | null {
  const subject = subjectOf(caller.session?.claims);
  if (subject === undefined || parameters.optional('UserName') !== null) return null;
  // The name of the session is not a part of it, because the caller chooses that.
  return `${entityIdOf(caller)}:${hash('sha256', JSON.stringify(subject)).slice(0, 32)}`;
}

/** For administrators, the user name `role:NAME` stands for all web identities of that role. */
export function namedRole({ parameters }: IamCall): string | null {
  return /^role:([\w+=,.@-]{1,64})$/.exec(parameters.optional('UserName') ?? '')?.[1] ?? null;
}

/** @throws QueryError AccessDenied when the key would outlast a limit of the caller */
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
