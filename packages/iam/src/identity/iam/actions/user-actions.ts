import type { UserRecord } from '@azimuth/records';
import { element, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { rootArn } from '../../../access/principals/arn';
import { dateElement } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { isSameName } from '../account-identities';
import { response, done, newId } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import { detailElements, holderElements } from '../iam-elements';
import { boundaryOf, creationConditions, tagsOf } from '../iam-input';
import { EXISTING_NAME, PATH, USER_NAME } from '../iam-limits';
import { deleteConflict, deleteHolder, USERS } from '../policy-holder';

export const USER_ACTIONS: IamActions = {
  CreateUser: {
    resource: USERS.newResource,
    conditions: creationConditions,
    run(call) {
      const { account, parameters, random } = call;
      const [userName, fields] = USERS.prepare(call);
      const user: UserRecord = {
        ...fields,
        userName,
        userId: newId('AIDA', random),
        groups: [],
        permissionsBoundaryArn: boundaryOf(parameters, account),
        tags: tagsOf(parameters),
      };
      return response([userElement(user)], account.put(user));
    },
  },
  GetUser: {
    resource: ownResource,
    run(call) {
      const user = userOrRoot(call);
      return response([user === null ? rootElement(call) : userElement(user)]);
    },
  },
  ListUsers: USERS.listAction(holderElements),
  UpdateUser: {
    resource: USERS.resource,
    run(call) {
      const { account, parameters } = call;
      const user = USERS.findModifiable(call);
      const userName = parameters.optionalText('NewUserName', USER_NAME) ?? user.userName;
      const path = parameters.optionalText('NewPath', PATH) ?? user.path;
      const put = account.put({ ...user, userName, path });
      if (isSameName(userName, user.userName)) return done(put);
      USERS.requireFreeName(account, userName);
      const keys = account.keysOf(user.userName).map((key) => account.put({ ...key, userName }));
      return done(account.remove(user), put, ...keys);
    },
  },
  DeleteUser: {
    resource: USERS.resource,
    run(call) {
      const user = USERS.findModifiable(call);
      if (call.account.keysOf(user.userName).length > 0) throw deleteConflict('delete access keys');
      if (user.groups.length > 0) throw deleteConflict('remove users from group');
      return deleteHolder(call, user);
    },
  },
};

/**
 * Returns the user that a request names, or by default the caller. Null means the root.
 *
 * @throws QueryError ValidationError when the caller is neither a user nor the root.
 */
export function userNameOrOwn({ parameters, caller }: IamCall): string | null {
  const userName = parameters.optionalText('UserName', EXISTING_NAME);
  if (userName !== null) return userName;
  if (caller.kind === 'root') return null;
  if (caller.kind === 'user' && caller.userName !== null) return caller.userName;
  throw new QueryError(
    'ValidationError',
    'Must specify userName when calling with non-User credentials',
  );
}

export function ownResource(call: IamCall): string {
  const userName = userNameOrOwn(call);
  return userName === null ? call.caller.arn : USERS.arnOf(call.account, userName);
}

/** The named user, or else the caller; null for the root. @throws QueryError, e.g. NoSuchEntity */
export function userOrRoot(call: IamCall): UserRecord | null {
  const userName = userNameOrOwn(call);
  return userName === null ? null : call.account.require('user', userName);
}

function userElement(user: UserRecord): XmlFragment {
  return element('User', [...holderElements(user), ...detailElements(user)]);
}

/** The root as AWS shows it: a user with the name of the account and without a path. */
function rootElement({ caller, account }: IamCall): XmlFragment {
  return element('User', [
    textElement('Path', '/'),
    textElement('UserName', caller.displayName),
    textElement('UserId', account.accountId),
    textElement('Arn', rootArn(account.accountId)),
    dateElement('CreateDate', 0),
  ]);
}
