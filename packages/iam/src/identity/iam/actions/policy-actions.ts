import type { PolicyRecord } from '@azimuth/records';
import { element, optionalElement, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { builtInPolicies } from '../../../access/managed-policies';
import { iamArn, policyArn } from '../../../access/principals/arn';
import { memberList } from '../../query/query-document';
import type { Children } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { asMembers, pageOf } from '../../query/query-page';
import { requireModifiable } from '../account-identities';
import type { AccountIdentities } from '../account-identities';
import { done, newId, response } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import { policyElements, policyVersionElements, tagsElement } from '../iam-elements';
import {
  creationConditions,
  documentOf,
  pathOf,
  pathPrefixOf,
  policyArnOf,
  policyNameOf,
  requireQuota,
  tagsOf,
} from '../iam-input';
import {
  MANAGED_POLICY_LENGTH_MAX,
  POLICIES_MAX,
  POLICY_DESCRIPTION,
  POLICY_VERSIONS_MAX,
  VERSION_ID,
} from '../iam-limits';
import { describeHolder } from '../identity-address';
import type { HolderRecord } from '../identity-address';

type PolicyVersion = PolicyRecord['versions'][number];
type Usage = (typeof USAGES)[number];

const USAGES = ['PermissionsPolicy', 'PermissionsBoundary'] as const;
const ENTITY_FILTERS = ['User', 'Role', 'Group', 'LocalManagedPolicy', 'AWSManagedPolicy'] as const;

export const POLICY_ACTIONS: IamActions = {
  CreatePolicy: {
    resource: (call) =>
      iamArn(call.account.accountId, 'policy', pathOf(call.parameters), policyNameOf(call)),
    conditions: creationConditions,
    run(call) {
      const { account, parameters, nowMs, random } = call;
      const policyName = policyNameOf(call);
      if (account.get('policy', policyName) !== null) {
        const message = `A policy called ${policyName} already exists. Duplicate names are not allowed.`;
        throw new QueryError('EntityAlreadyExists', message);
      }
      requireQuota(account.list('policy').length, POLICIES_MAX, 'PoliciesPerAccount');
      const policy: PolicyRecord = {
        accountId: account.accountId,
        policyName,
        policyId: newId('ANPA', random),
        path: pathOf(parameters),
        description: parameters.optionalText('Description', POLICY_DESCRIPTION) ?? '',
        createdMs: nowMs,
        updatedMs: nowMs,
        isDeclared: false,
        defaultVersionId: 'v1',
        versions: [newVersion(call, [])],
        tags: tagsOf(parameters),
      };
      return response([policyElement(policy, account)], account.put(policy));
    },
  },
  GetPolicy: {
    resource: policyArnOf,
    run: (call) => response([policyElement(findPolicy(call), call.account)]),
  },
  ListPolicies: {
    resource: ({ account }) => iamArn(account.accountId, 'policy', '/', ''),
    run({ account, parameters }) {
      const prefix = pathPrefixOf(parameters);
      const scope = parameters.optionalChoice('Scope', ['All', 'AWS', 'Local']);
      const onlyAttached = parameters.optionalBoolean('OnlyAttached') ?? false;
      const usage = parameters.optionalChoice('PolicyUsageFilter', USAGES);
      const policies = [
        ...(scope === 'AWS' ? [] : account.list('policy')),
        ...(scope === 'Local' ? [] : builtInPolicies()),
      ]
        .filter(({ path }) => path.startsWith(prefix))
        .filter(
          (each) => (!onlyAttached && usage === null) || usersOf(each, account, usage).length > 0,
        );
      const render = asMembers('Policies', (each: PolicyRecord) => policyElements(each, account));
      return response(pageOf(parameters, policies, policyArn, render));
    },
  },
  DeletePolicy: {
    resource: policyArnOf,
    run(call) {
      const policy = findOwnPolicy(call);
      if (usersOf(policy, call.account, null).length > 0) {
        throw new QueryError('DeleteConflict', 'Cannot delete a policy attached to entities.');
      }
      if (policy.versions.length > 1) {
        throw new QueryError(
          'DeleteConflict',
          'This policy has more than one version. Before you delete a policy, you must delete the ' +
            "policy's versions. The default version is deleted with the policy.",
        );
      }
      return done(call.account.remove(policy));
    },
  },
  CreatePolicyVersion: {
    resource: policyArnOf,
    run(call) {
      const policy = findOwnPolicy(call);
      const version = newVersion(call, policy.versions);
      if (policy.versions.length >= POLICY_VERSIONS_MAX) {
        throw new QueryError(
          'LimitExceeded',
          'A managed policy can have up to 5 versions. Before you create a new version, you must ' +
            'delete an existing version.',
        );
      }
      const isDefault = call.parameters.optionalBoolean('SetAsDefault') ?? false;
      const changed: PolicyRecord = {
        ...policy,
        versions: [...policy.versions, version],
        updatedMs: call.nowMs,
        defaultVersionId: isDefault ? version.versionId : policy.defaultVersionId,
      };
      const elements = policyVersionElements(changed, version, false);
      return response([element('PolicyVersion', elements)], call.account.put(changed));
    },
  },
  GetPolicyVersion: {
    resource: policyArnOf,
    run(call) {
      const policy = findPolicy(call);
      const version = findVersion(call, policy);
      return response([element('PolicyVersion', policyVersionElements(policy, version, true))]);
    },
  },
  ListPolicyVersions: {
    resource: policyArnOf,
    run(call) {
      const policy = findPolicy(call);
      // List the newest first. `pageOf` sorts ascending, so the sort keys count down.
      const orderOf = (version: PolicyVersion): string => String(999_999_999 - numberOf(version));
      const render = asMembers('Versions', (each: PolicyVersion) =>
        policyVersionElements(policy, each, true),
      );
      return response(pageOf(call.parameters, policy.versions, orderOf, render));
    },
  },
  DeletePolicyVersion: {
    resource: policyArnOf,
    run(call) {
      const policy = findOwnPolicy(call);
      const { versionId } = findVersion(call, policy);
      if (versionId === policy.defaultVersionId) {
        throw new QueryError('DeleteConflict', 'Cannot delete the default version of a policy.');
      }
      const versions = policy.versions.filter((each) => each.versionId !== versionId);
      return done(call.account.put({ ...policy, versions }));
    },
  },
  SetDefaultPolicyVersion: {
    resource: policyArnOf,
    run(call) {
      const policy = findOwnPolicy(call);
      const { versionId: defaultVersionId } = findVersion(call, policy);
      return done(call.account.put({ ...policy, defaultVersionId, updatedMs: call.nowMs }));
    },
  },
  ListEntitiesForPolicy: {
    resource: policyArnOf,
    run(call) {
      const { account, parameters } = call;
      const [policy, prefix] = [findPolicy(call), pathPrefixOf(parameters)];
      const usage = parameters.optionalChoice('PolicyUsageFilter', USAGES);
      const filter = parameters.optionalChoice('EntityFilter', ENTITY_FILTERS);
      const holders = usersOf(policy, account, usage)
        .filter(({ path }) => path.startsWith(prefix))
        .map(describeHolder)
        .filter(({ entity }) => filter === null || filter === entity);
      const render = (items: Readonly<typeof holders>): Children =>
        ['Group', 'User', 'Role'].map((entity) => {
          const members = items
            .filter((each) => each.entity === entity)
            .map(({ name, id }) => [
              textElement(`${entity}Name`, name),
              textElement(`${entity}Id`, id),
            ]);
          return memberList(`Policy${entity}s`, members);
        });
      return response(
        pageOf(parameters, holders, ({ entity, name }) => `${entity}/${name}`, render),
      );
    },
  },
};

/** Returns the policy that a call names. @throws QueryError */
export function findPolicy(call: IamCall): PolicyRecord {
  return call.account.requirePolicy(policyArnOf(call));
}

/** Like `findPolicy`, but rejects read-only policies, such as AWS managed ones. */
function findOwnPolicy(call: IamCall): PolicyRecord {
  const policy = findPolicy(call);
  if (policy.accountId !== call.account.accountId) {
    throw new QueryError('AccessDenied', 'Policies of AWS cannot be changed.');
  }
  requireModifiable(policy, `Policy ${policy.policyName}`);
  return policy;
}

/** Lists who has the policy attached or as a permissions boundary. Null `usage` selects both. */
function usersOf(
  policy: PolicyRecord,
  account: AccountIdentities,
  usage: Usage | null,
): HolderRecord[] {
  const attached = usage === 'PermissionsBoundary' ? [] : account.holdersOf(policyArn(policy));
  const bounded = usage === 'PermissionsPolicy' ? [] : account.boundedBy(policyArn(policy));
  return [...new Set([...attached, ...bounded])];
}

function findVersion({ parameters }: IamCall, policy: PolicyRecord): PolicyVersion {
  const wanted = parameters.requiredText('VersionId', VERSION_ID);
  const version = policy.versions.find(({ versionId }) => versionId === wanted);
  if (version !== undefined) return version;
  throw new QueryError(
    'NoSuchEntity',
    `Policy ${policyArn(policy)} version ${wanted} does not exist or is not attachable.`,
  );
}

/** Creates a policy version numbered above all existing ones. A deleted number may recur. */
function newVersion(
  { parameters, nowMs }: IamCall,
  existing: readonly PolicyVersion[],
): PolicyVersion {
  const versionId = `v${Math.max(0, ...existing.map(numberOf)) + 1}`;
  return {
    versionId,
    document: documentOf(parameters, MANAGED_POLICY_LENGTH_MAX),
    createdMs: nowMs,
  };
}

function numberOf({ versionId }: PolicyVersion): number {
  return Number(versionId.slice(1));
}

function policyElement(policy: PolicyRecord, account: AccountIdentities): XmlFragment {
  const description = optionalElement('Description', policy.description || null);
  return element('Policy', [
    ...policyElements(policy, account),
    description,
    tagsElement(policy.tags),
  ]);
}
