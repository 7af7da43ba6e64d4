export { accessOf, IMPLIED, UNKNOWN_SOURCE_IP } from './access/authorize';
export type {
  AccessRequest,
  AccessTarget,
  Authorizer,
  Conditions,
  RequestAccess,
  RequestFacts,
  SignatureFacts,
} from './access/authorize';
export { NO_BUCKET, requireKeyAccess } from './access/key-access';
export { managedPolicyDocument } from './access/managed-policies';
export { OPERATION_ACCESS, requiredAccess } from './access/operation-access';
export type { RequiredAccess } from './access/operation-access';
export { aclRuleOf } from './access/policy/acl-access';
export {
  bindPrincipals,
  isKnownIdentity,
  principalIds,
  showPrincipals,
} from './access/policy/bound-principals';
export { parseBucketPolicy } from './access/policy/bucket-policy';
export { lockConditions } from './access/policy/conditions/condition-keys';
export { IpRanges, parseIpRange } from './access/policy/conditions/ip-range';
export { failOpenKeys, requireSuppliedKeys } from './access/policy/conditions/unsupplied-keys';
export { parsePolicyDocument, POLICY_BYTES_MAX } from './access/policy/parse-policy';
export { PolicyAuthorizer } from './access/policy/policy-authorizer';
export { PolicyCache } from './access/policy/policy-cache';
export type { PolicyDocument, Statement } from './access/policy/policy-document';
export { matchesPattern } from './access/policy/policy-pattern';
export type { PolicyPrincipal } from './access/policy/policy-principal';
export { isPublicPolicy } from './access/policy/public-policy';
export { S3_ACTIONS } from './access/policy/s3-actions';
export { accountDirectory } from './access/principals/accounts';
export type { Account, AccountDirectory } from './access/principals/accounts';
export { parseIamArn, roleArn, rootArn, userArn } from './access/principals/arn';
export { clusterRootPrincipal, singleCredentialStore } from './access/principals/credentials';
export type { Credential, CredentialStore } from './access/principals/credentials';
export { identityCredentialStore } from './access/principals/identity-credentials';
export { isRevoked, lineageOfKey, revokedKeyIds, webIdentityId } from './access/principals/lineage';
export {
  ANONYMOUS,
  ANONYMOUS_CANONICAL_ID,
  entityIdOf,
  isReplicationUser,
  principalOfUser,
  rootOfAccount,
} from './access/principals/principal';
export type { Principal } from './access/principals/principal';
export {
  ANONYMOUS_SENDER,
  controlSenderOf,
  senderAccountOf,
  senderOf,
} from './access/principals/sender';
export { decryptSessionToken, unwrapTokenKey } from './access/principals/session-token';
export { chooseReplicator, replicationKeyGuard } from './access/replication-access';
export { requestTagConditions, requestTags, tagKeys } from './access/request-tags';
export { Authenticator } from './access/signatures/authenticate';
export type { AuthenticatedRequest, CredentialName } from './access/signatures/authenticate';
export { parsePayloadMode } from './access/signatures/payload-mode';
export type { SignedPolicy, SignedPolicyV2 } from './access/signatures/signed-policy';
export {
  deriveSigningKey,
  EMPTY_SHA256,
  formatTimestamp,
  parseTimestamp,
  sha256Hex,
  sign,
} from './access/signatures/sigv4';
export { ChunkSignatureChain } from './access/signatures/sigv4-streaming';
export { VersionDecision } from './access/version-decision';
export type { DecisionCondition } from './access/version-decision';
export { fetchProviderDocument } from './identity/adapters/fetch-provider-document';
export { changeIdentities, readIdentities } from './identity/iam/change-identities';
export { IAM_ACTIONS } from './identity/iam/iam-actions';
export { iamService } from './identity/iam/iam-service';
export { IdentitiesFile } from './identity/iam/identities-file';
export { IdentityCommitter } from './identity/iam/identity-committer';
export { isKmsRequest, serveKms } from './identity/kms/kms-api';
export { defaultKeyPolicy } from './identity/kms/policy-actions';
export { importMinioIdentities } from './identity/minio/import-minio-identities';
export { readMinioIdentities } from './identity/minio/minio-export';
export type { ImportNote, MinioIdentities } from './identity/minio/minio-export';
export type { IdentityImport } from './identity/minio/plan-imported-identities';
export { translateMinioBucketPolicy } from './identity/minio/translate-policy';
export { isQueryRequest, QueryApi, readForm } from './identity/query/query-api';
export type { QueryRequest } from './identity/query/query-api';
export { toQueryError } from './identity/query/query-error';
export { IdentityProviders, tokenIssuersSchema } from './identity/sts/identity-providers';
export { STS_ACTIONS, stsService } from './identity/sts/sts-service';
