import type { PolicyRecord, RoleRecord, UserRecord } from '@azimuth/records';
import { element, encodeValue, optionalElement, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { showPrincipals } from '../../access/policy/bound-principals';
import { iamArn, policyArn } from '../../access/principals/arn';
import { dateElement, memberList } from '../query/query-document';
import type { Children } from '../query/query-document';
import type { AccountIdentities } from './account-identities';
import { describeHolder } from './identity-address';
import type { HolderRecord } from './identity-address';

/** Renders the XML elements that IAM users, groups and roles have in common. */
export function holderElements(holder: HolderRecord): Children {
  const { kind, entity, name, id } = describeHolder(holder);
  return [
    textElement('Path', holder.path),
    textElement(`${entity}Name`, name),
    textElement(`${entity}Id`, id),
    textElement('Arn', iamArn(holder.accountId, kind, holder.path, name)),
    dateElement('CreateDate', holder.createdMs),
  ];
}

export function roleElements(role: RoleRecord, account: AccountIdentities): Children {
  return [
    ...holderElements(role),
    documentElement(
      'AssumeRolePolicyDocument',
      showPrincipals(role.assumeRolePolicy, account.principalIds),
    ),
    optionalElement('Description', role.description || null),
    textElement('MaxSessionDuration', role.maxSessionSeconds),
  ];
}

/** Renders the permissions boundary and the tags of a user or role as XML. */
export function detailElements({
  permissionsBoundaryArn: arn,
  tags,
}: UserRecord | RoleRecord): Children {
  if (arn === null) return [tagsElement(tags)];
  const boundary = [
    textElement('PermissionsBoundaryType', 'Policy'),
    textElement('PermissionsBoundaryArn', arn),
  ];
  return [element('PermissionsBoundary', boundary), tagsElement(tags)];
}

export function policyElements(policy: PolicyRecord, account: AccountIdentities): Children {
  const arn = policyArn(policy);
  return [
    textElement('PolicyName', policy.policyName),
    textElement('PolicyId', policy.policyId),
    textElement('Arn', arn),
    textElement('Path', policy.path),
    textElement('DefaultVersionId', policy.defaultVersionId),
    textElement('AttachmentCount', account.holdersOf(arn).length),
    textElement('PermissionsBoundaryUsageCount', account.boundedBy(arn).length),
    textElement('IsAttachable', true),
    dateElement('CreateDate', policy.createdMs),
    dateElement('UpdateDate', policy.updatedMs),
  ];
}

export function policyVersionElements(
  policy: PolicyRecord,
  version: PolicyRecord['versions'][number],
  showsDocument: boolean,
): Children {
  return [
    showsDocument ? documentElement('Document', version.document) : null,
    textElement('VersionId', version.versionId),
    textElement('IsDefaultVersion', version.versionId === policy.defaultVersionId),
    dateElement('CreateDate', version.createdMs),
  ];
}

/** Renders an entry in a list of attached policies. */
export function attachmentElements(arn: string, account: AccountIdentities): Children {
  return [
    textElement('PolicyName', account.policy(arn)?.policyName ?? ''),
    textElement('PolicyArn', arn),
  ];
}

/** Renders a policy document as an XML element, URL-encoded (RFC 3986) as IAM requires. */
export function documentElement(name: string, document: string): XmlFragment {
  return textElement(name, encodeValue(document));
}

export function tagsElement(tags: Readonly<Record<string, string>>): XmlFragment | null {
  const entries = Object.entries(tags);
  return entries.length === 0 ? null : memberList('Tags', entries.map(tagElements));
}

export function tagElements([key, value]: readonly [string, string]): Children {
  return [textElement('Key', key), textElement('Value', value)];
}
