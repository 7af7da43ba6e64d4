import { ABSENT_ENTITY_ACTIONS } from './actions/absent-entity-actions';
import { ACCESS_KEY_ACTIONS } from './actions/access-key-actions';
import { ACCOUNT_ACTIONS } from './actions/account-actions';
import { ATTACHMENT_ACTIONS } from './actions/attachment-actions';
import { GROUP_ACTIONS } from './actions/group-actions';
import { INLINE_POLICY_ACTIONS } from './actions/inline-policy-actions';
import { OIDC_PROVIDER_ACTIONS } from './actions/oidc-provider-actions';
import { POLICY_ACTIONS } from './actions/policy-actions';
import { ROLE_ACTIONS } from './actions/role-actions';
import { TAG_ACTIONS } from './actions/tag-actions';
import { USER_ACTIONS } from './actions/user-actions';
import type { IamAction } from './iam-action';

export const IAM_ACTIONS: ReadonlyMap<string, IamAction> = new Map(
  Object.entries({
    ...USER_ACTIONS,
    ...ACCESS_KEY_ACTIONS,
    ...GROUP_ACTIONS,
    ...ROLE_ACTIONS,
    ...INLINE_POLICY_ACTIONS,
    ...POLICY_ACTIONS,
    ...ATTACHMENT_ACTIONS,
    ...TAG_ACTIONS,
    ...OIDC_PROVIDER_ACTIONS,
    ...ACCOUNT_ACTIONS,
    ...ABSENT_ENTITY_ACTIONS,
  }),
);
