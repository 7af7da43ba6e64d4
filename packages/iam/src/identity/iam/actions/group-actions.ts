import type { GroupRecord, UserRecord } from '@azimuth/records';
import { element } from '@azimuth/s3-protocol';

import { QueryError } from '../../query/query-error';
import { isSameName } from '../account-identities';
import type { AccountIdentities } from '../account-identities';
import { response, done, newId } from '../iam-action';
import type { IamActions } from '../iam-action';
import { holderElements } from '../iam-elements';
import { requireQuota } from '../iam-input';
import { GROUP_NAME, GROUPS_PER_USER_MAX, PATH } from '../iam-limits';
import { deleteConflict, deleteHolder, GROUPS, USERS } from '../policy-holder';

export const GROUP_ACTIONS: IamActions = {
  CreateGroup: {
    resource: GROUPS.newResource,
    run(call) {
      const [groupName, fields] = GROUPS.prepare(call);
      const group: GroupRecord = { ...fields, groupName, groupId: newId('AGPA', call.random) };
      return response([element('Group', holderElements(group))], call.account.put(group));
    },
  },
  GetGroup: {
    resource: GROUPS.resource,
    run(call) {
      const group = GROUPS.find(call);
      const users = USERS.page(call, membersOf(call.account, group), holderElements);
      return response([element('Group', holderElements(group)), ...users]);
    },
  },
  ListGroups: GROUPS.listAction(holderElements),
  UpdateGroup: {
    resource: GROUPS.resource,
    run(call) {
      const { account, parameters } = call;
      const group = GROUPS.findModifiable(call);
      const groupName = parameters.optionalText('NewGroupName', GROUP_NAME) ?? group.groupName;
      const path = parameters.optionalText('NewPath', PATH) ?? group.path;
      const put = account.put({ ...group, groupName, path });
      if (isSameName(groupName, group.groupName)) return done(put);
      GROUPS.requireFreeName(account, groupName);
      const renamed = (name: string): string =>
        isSameName(name, group.groupName) ? groupName : name;
      const members = membersOf(account, group).map((user) =>
        account.put({ ...user, groups: user.groups.map(renamed) }),
      );
      return done(account.remove(group), put, ...members);
    },
  },
  DeleteGroup: {
    resource: GROUPS.resource,
    run(call) {
      const group = GROUPS.findModifiable(call);
      if (membersOf(call.account, group).length > 0)
        throw deleteConflict('remove users from group');
      return deleteHolder(call, group);
    },
  },
  AddUserToGroup: {
    resource: GROUPS.resource,
    run(call) {
      const [group, user] = [GROUPS.find(call), USERS.findModifiable(call)];
      if (isMember(user, group)) return done();
      requireQuota(user.groups.length, GROUPS_PER_USER_MAX, 'GroupsPerUser');
      return done(call.account.put({ ...user, groups: [...user.groups, group.groupName] }));
    },
  },
  RemoveUserFromGroup: {
    resource: GROUPS.resource,
    run(call) {
      const [{ groupName }, user] = [GROUPS.find(call), USERS.findModifiable(call)];
      const groups = user.groups.filter((each) => !isSameName(each, groupName));
      if (groups.length === user.groups.length) {
        throw new QueryError('NoSuchEntity', `User ${user.userName} is not in group ${groupName}.`);
      }
      return done(call.account.put({ ...user, groups }));
    },
  },
  ListGroupsForUser: {
    resource: USERS.resource,
    run(call) {
      const user = USERS.find(call);
      const groups = call.account.list('group').filter((group) => isMember(user, group));
      return response(GROUPS.page(call, groups, holderElements));
    },
  },
};

function membersOf(account: AccountIdentities, group: GroupRecord): readonly UserRecord[] {
  return account.list('user').filter((user) => isMember(user, group));
}

function isMember({ groups }: UserRecord, { groupName }: GroupRecord): boolean {
  return groups.some((each) => isSameName(each, groupName));
}
