/**
 * Reads of entities that cannot exist here. The AWS provider of Terraform and OpenTofu (6.46) looks
 * for them before it deletes a role, or a user with `force_destroy`. They get the results of an AWS
 * account that has none. The actions that create them are refused.
 */
import { textElement } from '@azimuth/s3-protocol';

import { memberList } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { response } from '../iam-action';
import type { IamAction, IamActions, IamCall } from '../iam-action';
import { ROLES } from '../policy-holder';
import { ownResource, userOrRoot } from './user-actions';

export const ABSENT_ENTITY_ACTIONS: IamActions = {
  ListAccountAliases: emptyList('AccountAliases', () => '*'),
  ListVirtualMFADevices: emptyList('VirtualMFADevices', () => '*'),
  ListInstanceProfilesForRole: emptyList('InstanceProfiles', ROLES.resource, ROLES.find),
  ListMFADevices: emptyListOfUser('MFADevices'),
  ListServiceSpecificCredentials: emptyListOfUser('ServiceSpecificCredentials'),
  ListSigningCertificates: emptyListOfUser('Certificates'),
  ListSSHPublicKeys: emptyListOfUser('SSHPublicKeys'),
  GetLoginProfile: { resource: ownResource, run: refuseLoginProfile },
  DeleteLoginProfile: { resource: ownResource, run: refuseLoginProfile },
};

/** An action that returns an empty list. `findOwner` throws if the named user or role is absent. */
function emptyList(
  name: string,
  resource: IamAction['resource'],
  findOwner?: (call: IamCall) => unknown,
): IamAction {
  return {
    resource,
    run(call) {
      findOwner?.(call);
      return response([memberList(name, []), textElement('IsTruncated', false)]);
    },
  };
}

function emptyListOfUser(name: string): IamAction {
  return emptyList(name, ownResource, userOrRoot);
}

function refuseLoginProfile(call: IamCall): never {
  const userName = userOrRoot(call)?.userName ?? call.caller.displayName;
  throw new QueryError('NoSuchEntity', `Login Profile for User ${userName} cannot be found.`);
}
