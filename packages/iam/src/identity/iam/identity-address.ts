import { identityName } from '@azimuth/records';
import type { IdentityChange, IdentityKind, IdentityRecords } from '@azimuth/records';

export type HolderName = 'user' | 'group' | 'role';
export type HolderRecord = IdentityRecords[HolderName];
/** Every record that belongs to an account. */
export type OwnedRecord = IdentityRecords[Exclude<IdentityKind, 'token-key'>];

/** Returns the kind, IAM entity type, name and unique id of a user, group or role. */
export function describeHolder(holder: HolderRecord) {
  if ('userId' in holder)
    return { kind: 'user', entity: 'User', name: holder.userName, id: holder.userId } as const;
  if ('groupId' in holder)
    return { kind: 'group', entity: 'Group', name: holder.groupName, id: holder.groupId } as const;
  return { kind: 'role', entity: 'Role', name: holder.roleName, id: holder.roleId } as const;
}

/** The kind and the name under which a record is stored. */
export function addressOf(record: OwnedRecord): Omit<IdentityChange, 'record'> {
  const { accountId } = record;
  if ('canonicalId' in record) return { kind: 'account', name: accountId };
  if ('accessKeyId' in record) return { kind: 'access-key', name: record.accessKeyId };
  if ('url' in record) return { kind: 'oidc-provider', name: identityName(accountId, record.url) };
  if ('policyId' in record)
    return { kind: 'policy', name: identityName(accountId, record.policyName) };
  const { kind, name } = describeHolder(record);
  return { kind, name: identityName(accountId, name) };
}
