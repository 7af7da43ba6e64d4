import { encryptText } from '@azimuth/common';
import { accessKeyPurpose } from '@azimuth/records';
import type { AccessKeyRecord } from '@azimuth/records';
import { element, optionalElement, textElement } from '@azimuth/s3-protocol';

import { subjectOf } from '../../../access/principals/lineage';
import { dateElement } from '../../query/query-document';
import type { Children } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { asMembers, pageOf } from '../../query/query-page';
import { requireModifiable } from '../account-identities';
import { response, derivedBy, done, newCredentials } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import { requireQuota } from '../iam-input';
import { ACCESS_KEY_ID, ACCESS_KEYS_PER_USER_MAX } from '../iam-limits';
import { ROLES, USERS } from '../policy-holder';
import { keptIdentity, namedRole, webIdentityOf } from '../web-identity-keys';
import { ownResource, userNameOrOwn, userOrRoot } from './user-actions';

export const ACCESS_KEY_ACTIONS: IamActions = {
  CreateAccessKey: {
    resource: keyResource,
    run(call) {
      const { account, random, rootKey, nowMs } = call;
      const userName = holderOf(call);
      requireQuota(account.keysOf(userName).length, ACCESS_KEYS_PER_USER_MAX, 'AccessKeysPerUser');
      const { accessKeyId, secretKey } = newCredentials('AKIA', random);
      const holder = { accessKeyId, accountId: account.accountId, userName };
      const key: AccessKeyRecord = {
        ...holder,
        sealedSecretKey: encryptText(rootKey.encryptionKeys(), accessKeyPurpose(holder), secretKey),
        isActive: true,
        createdMs: nowMs,
        isDeclared: false,
        ...(webIdentityOf(call) !== null && { webIdentity: keptIdentity(call) }),
        ...derivedBy(call, webIdentityOf(call) === null ? nowMs : null),
      };
      if (account.hasAccessKey(accessKeyId)) throw new QueryError('ServiceFailure');
      return response([element('AccessKey', keyElements(key, secretKey))], account.put(key));
    },
  },
  ListAccessKeys: {
    resource: keyResource,
    run(call) {
      const keys = keysOfNamedRole(call) ?? call.account.keysOf(holderOf(call));
      const render = asMembers('AccessKeyMetadata', (key: AccessKeyRecord) =>
        keyElements(key, null),
      );
      const page = pageOf(call.parameters, keys, (key) => key.accessKeyId, render);
      const isOfUser = (webIdentityOf(call) ?? namedRole(call)) === null;
      return response([
        optionalElement('UserName', isOfUser ? userNameOrOwn(call) : null),
        ...page,
      ]);
    },
  },
  UpdateAccessKey: {
    resource: keyResource,
    run(call) {
      const accessKeyId = keyIdOf(call);
      call.parameters.required('Status');
      const isActive =
        call.parameters.optionalChoice('Status', ['Active', 'Inactive']) === 'Active';
      const key = modifiableKey(call, accessKeyId);
      // OpenID Connect users may not reactivate their keys: an admin may have disabled them.
      if (isActive && !key.isActive && webIdentityOf(call) !== null)
        throw new QueryError('AccessDenied', 'Delete this key, and create a new one.');
      return done(call.account.put({ ...key, isActive }));
    },
  },
  DeleteAccessKey: {
    resource: keyResource,
    run: (call) => done(call.account.remove(modifiableKey(call, keyIdOf(call)))),
  },
  /** The last use of a key is not recorded, because this would need a write for every read. */
  GetAccessKeyLastUsed: {
    resource(call) {
      const key = call.account.accessKey(keyIdOf(call));
      return key?.userName == null ? call.caller.arn : USERS.arnOf(call.account, key.userName);
    },
    run(call) {
      const key = call.account.accessKey(keyIdOf(call));
      if (key === null) {
        const message = `The Access Key with id ${keyIdOf(call)} does not belong to this account.`;
        throw new QueryError('AccessDenied', message);
      }
      const use = [textElement('ServiceName', 'N/A'), textElement('Region', 'N/A')];
      return response([
        optionalElement('UserName', key.userName),
        element('AccessKeyLastUsed', use),
      ]);
    },
  },
};

function keyResource(call: IamCall): string {
  const role = namedRole(call);
  if (role !== null) return ROLES.arnOf(call.account, role);
  return webIdentityOf(call) === null ? ownResource(call) : call.caller.arn;
}

/** The role's keys if `UserName` is `role:NAME`, else null. @throws QueryError NoSuchEntity */
function keysOfNamedRole(call: IamCall): readonly AccessKeyRecord[] | null {
  const role = namedRole(call);
  return role === null ? null : call.account.keysOfRole(call.account.require('role', role).roleId);
}

/** The user name or web identity whose access keys the call targets. Null for the account root. */
function holderOf(call: IamCall): string | null {
  return webIdentityOf(call) ?? userOrRoot(call)?.userName ?? null;
}

function keyIdOf({ parameters }: IamCall): string {
  return parameters.requiredText('AccessKeyId', ACCESS_KEY_ID);
}

/** Finds an access key that the call may change. @throws QueryError if missing or read-only */
function modifiableKey(call: IamCall, accessKeyId: string): AccessKeyRecord {
  const keys =
    keysOfNamedRole(call) ?? call.account.keysOf(webIdentityOf(call) ?? userNameOrOwn(call));
  const key = keys.find((each) => each.accessKeyId === accessKeyId);
  if (key === undefined) {
    throw new QueryError('NoSuchEntity', `The Access Key with id ${accessKeyId} cannot be found.`);
  }
  requireModifiable(key, `Access key ${accessKeyId}`);
  return key;
}

function keyElements(key: AccessKeyRecord, secretKey: string | null): Children {
  return [
    optionalElement('UserName', subjectOf(key.webIdentity?.claims)?.[1] ?? key.userName),
    textElement('AccessKeyId', key.accessKeyId),
    textElement('Status', key.isActive ? 'Active' : 'Inactive'),
    optionalElement('SecretAccessKey', secretKey),
    dateElement('CreateDate', key.createdMs),
  ];
}
