export { accessOf, IMPLIED, IMPLIED_KEY, UNKNOWN_SOURCE_IP } from './authorize';
export type {
  AccessRequest,
  AccessTarget,
  Authorizer,
  Conditions,
  RequestAccess,
  RequestFacts,
  SignatureFacts,
} from './authorize';
export { NO_BUCKET, requireKeyAccess } from './key-access';
export type { GuardedKey, KeyUse } from './key-access';
export { builtInPolicies, managedPolicy, managedPolicyDocument } from './managed-policies';
export { OPERATION_ACCESS, requiredAccess } from './operation-access';
export type { RequiredAccess } from './operation-access';
export { aclRuleOf } from './policy/acl-access';
export {
  bindPrincipals,
  hasKnownIdentities,
  isKnownIdentity,
  principalIdOf,
  principalIds,
  principalNames,
  showPrincipals,
} from './policy/bound-principals';
export type { PrincipalIds } from './policy/bound-principals';
export { parseBucketPolicy } from './policy/bucket-policy';
export { conditionContext, lockConditions } from './policy/conditions/condition-keys';
export { IpRanges, parseIpRange } from './policy/conditions/ip-range';
export { failOpenKeys, requireSuppliedKeys } from './policy/conditions/unsupplied-keys';
export { decideAccess } from './policy/decide-access';
export { IdentityPolicyIndex } from './policy/identity-policies';
export { malformedPolicy } from './policy/malformed-policy';
export { parsePolicyDocument, POLICY_BYTES_MAX } from './policy/parse-policy';
export { PolicyAuthorizer } from './policy/policy-authorizer';
export { PolicyCache } from './policy/policy-cache';
export type { PolicyDocument, PolicyKind, Statement } from './policy/policy-document';
export { matchesPattern, parsePattern } from './policy/policy-pattern';
export { namesOf } from './policy/policy-principal';
export type { PolicyPrincipal } from './policy/policy-principal';
export { isPublicPolicy } from './policy/public-policy';
export { S3_ACTIONS } from './policy/s3-actions';
export { evaluateTrustPolicy, webIdentityNames } from './policy/trust-policy';
export { accountDirectory } from './principals/accounts';
export type { Account, AccountDirectory } from './principals/accounts';
export {
  iamArn,
  oidcProviderArn,
  parseIamArn,
  policyArn,
  roleArn,
  rootArn,
  sessionArn,
  userArn,
} from './principals/arn';
export { clusterRootPrincipal, singleCredentialStore } from './principals/credentials';
export type { Credential, CredentialStore } from './principals/credentials';
export { identityCredentialStore } from './principals/identity-credentials';
export {
  compactLineage,
  isRevoked,
  lineageOfKey,
  ownLineage,
  revokedKeyIds,
  subjectOf,
  webIdentityId,
  withAliases,
} from './principals/lineage';
export type { Revocations } from './principals/lineage';
export {
  ANONYMOUS,
  ANONYMOUS_CANONICAL_ID,
  entityIdOf,
  isReplicationUser,
  principalOfUser,
  rootOfAccount,
} from './principals/principal';
export type { Principal, PrincipalSession } from './principals/principal';
export { ANONYMOUS_SENDER, controlSenderOf, senderAccountOf, senderOf } from './principals/sender';
export {
  makeTokenKey,
  openSessionToken,
  openTokenKey,
  sealSessionToken,
  sealTokenKey,
} from './principals/session-token';
export type { SessionContent, SessionKey } from './principals/session-token';
export { chooseReplicator, replicationKeyGuard } from './replication-access';
export { requestTagConditions, requestTags, tagKeys } from './request-tags';
export { Authenticator } from './signatures/authenticate';
export type { AuthenticatedRequest, CredentialName } from './signatures/authenticate';
export { parsePayloadMode } from './signatures/payload-mode';
export type { SignedPolicy, SignedPolicyV2 } from './signatures/signed-policy';
export { parseSignature } from './signatures/signed-request';
export {
  deriveSigningKey,
  EMPTY_SHA256,
  formatTimestamp,
  parseTimestamp,
  sha256Hex,
  sign,
} from './signatures/sigv4';
export { ChunkSignatureChain } from './signatures/sigv4-streaming';
export { Turns } from './turns';
export { VersionDecision } from './version-decision';
export type { DecisionCondition } from './version-decision';
