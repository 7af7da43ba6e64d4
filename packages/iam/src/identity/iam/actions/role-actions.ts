import type { RoleRecord } from '@azimuth/records';
import { element } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { bindPrincipals, hasKnownIdentities } from '../../../access/policy/bound-principals';
import { requireSuppliedKeys } from '../../../access/policy/conditions/unsupplied-keys';
import { malformedPolicy } from '../../../access/policy/malformed-policy';
import { parsePolicyDocument } from '../../../access/policy/parse-policy';
import type { AccountIdentities } from '../account-identities';
import { response, derivedBy, done, newId } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import { detailElements, roleElements } from '../iam-elements';
import { boundaryOf, creationConditions, requireDocumentLength, tagsOf } from '../iam-input';
import {
  DOCUMENT,
  ROLE_DESCRIPTION,
  SESSION_SECONDS_MAX,
  SESSION_SECONDS_MIN,
  TRUST_POLICY_LENGTH_MAX,
} from '../iam-limits';
import { deleteHolder, ROLES } from '../policy-holder';

export const ROLE_ACTIONS: IamActions = {
  CreateRole: {
    resource: ROLES.newResource,
    conditions: creationConditions,
    run(call) {
      const { account, parameters, random } = call;
      const [roleName, fields] = ROLES.prepare(call);
      const role: RoleRecord = {
        ...fields,
        roleName,
        roleId: newId('AROA', random),
        description: parameters.optionalText('Description', ROLE_DESCRIPTION) ?? '',
        assumeRolePolicy: trustPolicyOf(call, 'AssumeRolePolicyDocument'),
        maxSessionSeconds: sessionSecondsOf(call) ?? SESSION_SECONDS_MIN,
        permissionsBoundaryArn: boundaryOf(parameters, account),
        tags: tagsOf(parameters),
        ...derivedBy(call, call.nowMs),
      };
      return response([roleElement(role, account)], account.put(role));
    },
  },
  GetRole: {
    resource: ROLES.resource,
    run: (call) => response([roleElement(ROLES.find(call), call.account)]),
  },
  ListRoles: ROLES.listAction(roleElements),
  UpdateRole: {
    resource: ROLES.resource,
    run(call) {
      const role = ROLES.findModifiable(call);
      const description =
        call.parameters.optionalText('Description', ROLE_DESCRIPTION) ?? role.description;
      const maxSessionSeconds = sessionSecondsOf(call) ?? role.maxSessionSeconds;
      return response([], call.account.put({ ...role, description, maxSessionSeconds }));
    },
  },
  UpdateRoleDescription: {
    resource: ROLES.resource,
    run(call) {
      const role = ROLES.findModifiable(call);
      const description = call.parameters.requiredText('Description', ROLE_DESCRIPTION);
      const changed = { ...role, description };
      return response([roleElement(changed, call.account)], call.account.put(changed));
    },
  },
  UpdateAssumeRolePolicy: {
    resource: ROLES.resource,
    run(call) {
      const role = ROLES.findModifiable(call);
      const assumeRolePolicy = trustPolicyOf(call, 'PolicyDocument');
      return done(call.account.put({ ...role, assumeRolePolicy, ...derivedBy(call, call.nowMs) }));
    },
  },
  DeleteRole: {
    resource: ROLES.resource,
    run(call) {
      const role = ROLES.findModifiable(call);
      const keys = call.account.keysOfRole(role.roleId).map((key) => call.account.remove(key));
      return done(...deleteHolder(call, role).changes, ...keys);
    },
  },
};

/**
 * Validates a trust policy, and returns its stored form. It may name an account that does not exist
 * yet, which is safe because no other account will get that id.
 *
 * @throws S3Error MalformedPolicy, also for users and roles that do not exist.
 */
function trustPolicyOf({ parameters, account }: IamCall, name: string): string {
  const text = parameters.requiredText(name, DOCUMENT);
  requireDocumentLength(text, TRUST_POLICY_LENGTH_MAX);
  const ids = account.principalIds;
  if (!hasKnownIdentities(requireSuppliedKeys(parsePolicyDocument(text, 'trust')), ids)) {
    throw malformedPolicy('Invalid principal in policy');
  }
  return bindPrincipals(text, ids);
}

function sessionSecondsOf({ parameters }: IamCall): number | null {
  return parameters.optionalInteger('MaxSessionDuration', SESSION_SECONDS_MIN, SESSION_SECONDS_MAX);
}

function roleElement(role: RoleRecord, account: AccountIdentities): XmlFragment {
  const lastUse = element('RoleLastUsed', []);
  return element('Role', [...roleElements(role, account), ...detailElements(role), lastUse]);
}
