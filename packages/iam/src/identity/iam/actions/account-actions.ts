import type { PolicyRecord } from '@azimuth/records';
import { element, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { builtInPolicies } from '../../../access/managed-policies';
import { policyArn } from '../../../access/principals/arn';
import { memberList, textList } from '../../query/query-document';
import type { Children } from '../../query/query-document';
import { pageOf } from '../../query/query-page';
import type { AccountIdentities } from '../account-identities';
import { response } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import {
  attachmentElements,
  detailElements,
  documentElement,
  holderElements,
  policyElements,
  policyVersionElements,
  roleElements,
} from '../iam-elements';
import {
  ACCESS_KEYS_PER_USER_MAX,
  ATTACHED_POLICIES_MAX,
  GROUPS_PER_USER_MAX,
  HOLDER_LIMITS,
  MANAGED_POLICY_LENGTH_MAX,
  POLICIES_MAX,
  POLICY_VERSIONS_MAX,
  TRUST_POLICY_LENGTH_MAX,
} from '../iam-limits';
import { describeHolder } from '../identity-address';
import type { HolderRecord } from '../identity-address';

export const ACCOUNT_ACTIONS: IamActions = {
  GetAccountSummary: {
    resource: () => '*',
    run(call) {
      const entries = Object.entries(summaryOf(call)).map(([key, value]) =>
        element('entry', [textElement('key', key), textElement('value', value)]),
      );
      return response([element('SummaryMap', entries)]);
    },
  },
  GetAccountAuthorizationDetails: {
    resource: () => '*',
    run({ account, parameters }) {
      const filter = parameters.list('Filter');
      const details = Object.entries(DETAILS)
        .filter(([name]) => filter.length === 0 || filter.includes(name))
        .flatMap(([, detailsOf]) => detailsOf(account));
      const nameOf = ({ list, name }: Detail): string =>
        `${DETAIL_LISTS.indexOf(list) + 1}/${name}`;
      const render = (items: readonly Detail[]): Children =>
        DETAIL_LISTS.map((list) => {
          const members = items.filter((each) => each.list === list).map((each) => each.elements);
          return memberList(list, members);
        });
      return response(pageOf(parameters, details, nameOf, render));
    },
  },
};

function summaryOf({ account, caller, operatorAccountId }: IamCall): Record<string, number> {
  const hasRootKey = caller.accountId === operatorAccountId || account.keysOf(null).length > 0;
  const { user, group, role } = HOLDER_LIMITS;
  const versions = account.list('policy').reduce((sum, policy) => sum + policy.versions.length, 0);
  return {
    Users: account.list('user').length,
    UsersQuota: user.countMax,
    Groups: account.list('group').length,
    GroupsQuota: group.countMax,
    Roles: account.list('role').length,
    RolesQuota: role.countMax,
    Policies: account.list('policy').length,
    PoliciesQuota: POLICIES_MAX,
    PolicyVersionsInUse: versions,
    PolicyVersionsInUseQuota: POLICIES_MAX * POLICY_VERSIONS_MAX,
    VersionsPerPolicyQuota: POLICY_VERSIONS_MAX,
    AccessKeysPerUserQuota: ACCESS_KEYS_PER_USER_MAX,
    GroupsPerUserQuota: GROUPS_PER_USER_MAX,
    AttachedPoliciesPerUserQuota: ATTACHED_POLICIES_MAX,
    AttachedPoliciesPerGroupQuota: ATTACHED_POLICIES_MAX,
    AttachedPoliciesPerRoleQuota: ATTACHED_POLICIES_MAX,
    UserPolicySizeQuota: user.policyLengthMax,
    GroupPolicySizeQuota: group.policyLengthMax,
    RolePolicySizeQuota: role.policyLengthMax,
    PolicySizeQuota: MANAGED_POLICY_LENGTH_MAX,
    AssumeRolePolicySizeQuota: TRUST_POLICY_LENGTH_MAX,
    Providers: account.list('oidc-provider').length,
    AccountAccessKeysPresent: hasRootKey ? 1 : 0,
    AccountMFAEnabled: 0,
    AccountPasswordPresent: 0,
    AccountSigningCertificatesPresent: 0,
    InstanceProfiles: 0,
    MFADevices: 0,
    MFADevicesInUse: 0,
    ServerCertificates: 0,
    GlobalEndpointTokenVersion: 2,
  };
}

const DETAIL_LISTS = ['UserDetailList', 'GroupDetailList', 'RoleDetailList', 'Policies'] as const;

interface Detail {
  readonly list: (typeof DETAIL_LISTS)[number];
  readonly name: string;
  readonly elements: Children;
}

/** The sections of GetAccountAuthorizationDetails, by `Filter` value. */
const DETAILS: Readonly<Record<string, (account: AccountIdentities) => Detail[]>> = {
  User: (account) =>
    account
      .list('user')
      .map((user) =>
        holderDetail(user, [
          ...holderElements(user),
          inlinePolicyList(user),
          textList('GroupList', user.groups),
          attachedPolicyList(user, account),
          ...detailElements(user),
        ]),
      ),
  Group: (account) =>
    account
      .list('group')
      .map((group) =>
        holderDetail(group, [
          ...holderElements(group),
          inlinePolicyList(group),
          attachedPolicyList(group, account),
        ]),
      ),
  Role: (account) =>
    account
      .list('role')
      .map((role) =>
        holderDetail(role, [
          ...roleElements(role, account),
          memberList('InstanceProfileList', []),
          inlinePolicyList(role),
          attachedPolicyList(role, account),
          ...detailElements(role),
        ]),
      ),
  LocalManagedPolicy: (account) =>
    account.list('policy').map((each) => policyDetail(each, account)),
  // Only the built-in policies that are in use, as on AWS.
  AWSManagedPolicy: (account) =>
    builtInPolicies()
      .filter((policy) => account.holdersOf(policyArn(policy)).length > 0)
      .map((policy) => policyDetail(policy, account)),
};

function holderDetail(holder: HolderRecord, elements: Children): Detail {
  const { entity, name } = describeHolder(holder);
  return { list: `${entity}DetailList`, name: name.toLowerCase(), elements };
}

function policyDetail(policy: PolicyRecord, account: AccountIdentities): Detail {
  const versions = policy.versions.map((version) => policyVersionElements(policy, version, true));
  const elements = [...policyElements(policy, account), memberList('PolicyVersionList', versions)];
  return { list: 'Policies', name: policyArn(policy), elements };
}

function inlinePolicyList(holder: HolderRecord): XmlFragment {
  const members = Object.entries(holder.inlinePolicies).map(([policyName, document]) => [
    textElement('PolicyName', policyName),
    documentElement('PolicyDocument', document),
  ]);
  return memberList(`${describeHolder(holder).entity}PolicyList`, members);
}

function attachedPolicyList(holder: HolderRecord, account: AccountIdentities): XmlFragment {
  const members = holder.attachedPolicyArns.map((arn) => attachmentElements(arn, account));
  return memberList('AttachedManagedPolicies', members);
}
