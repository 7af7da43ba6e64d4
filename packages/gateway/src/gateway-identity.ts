import { Documents, ObjectKeys, watchRootKey } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { requireStrongCredentials } from '@azimuth/common';
import type { FileSystem, Logger, NetworkContext, Random, Siblings } from '@azimuth/common';
import {
  accountDirectory,
  Authenticator,
  clusterRootPrincipal,
  fetchProviderDocument,
  iamService,
  IdentitiesFile,
  IdentityCommitter,
  identityCredentialStore,
  IdentityProviders,
  isKmsRequest,
  PolicyAuthorizer,
  QueryApi,
  serveKms,
  stsService,
} from '@azimuth/iam';
import { REVOCATION } from '@azimuth/records';

import type { GatewayConfig } from './gateway-config';

export interface IdentityParts extends NetworkContext {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly files: FileSystem;
  readonly random: Random;
  readonly logger: Logger;
  readonly siblings: Siblings;
}

export type GatewayIdentity = ReturnType<typeof openIdentity>;

/**
 * Builds the gateway's authentication, authorization and key management components.
 *
 * @throws StoreError INVALID_ARGUMENT for weak credentials, or invalid identities or provider keys
 */
export function openIdentity(config: GatewayConfig, parts: IdentityParts) {
  const { accessKey, secretKey, region, clusterId, identitiesFile } = config;
  requireStrongCredentials(accessKey, secretKey);
  const { view, logger } = parts;
  const keys = new ObjectKeys(config, parts);
  const { rootKey } = keys.kms.keyring;
  const committer = new IdentityCommitter(parts);
  const clusterRoot = clusterRootPrincipal(clusterId);
  const accounts = accountDirectory(view, clusterRoot);
  const root = { accessKeyId: accessKey, secretKey, accountId: clusterRoot.accountId };
  const revoked = new Documents(parts, REVOCATION);
  const revocations = () => revoked.all();
  const credentials = identityCredentialStore({ view, accounts, root, rootKey, revocations });
  const authenticator = new Authenticator(credentials, region, {
    otherRegions: config.minioCompatibility ? 'any' : config.otherRegions,
    allowsSignatureV2: config.allowSignatureV2 || config.minioCompatibility,
    refusesPresignedV2: config.refusePresignedV2,
  });
  const authorizer = new PolicyAuthorizer({ view, accounts, region });
  const providers = new IdentityProviders(config, { ...parts, fetch: fetchProviderDocument });
  const shared = { ...parts, committer, authorizer, rootKey, operatorAccountId: root.accountId };
  const services = [
    iamService({ ...shared, allowsHttpProviders: config.oidcLoopbackHttp }),
    stsService({ ...shared, region, providers, root, revocations }),
  ];
  const queryApi = new QueryApi({ authenticator, services, view, logger });
  const kmsApi = { ...shared, authenticator, kms: keys.kms };
  const file =
    identitiesFile === undefined
      ? null
      : new IdentitiesFile({
          ...shared,
          path: identitiesFile,
          rootAccessKeyId: accessKey,
        });
  const stopWatching = watchRootKey(rootKey, { ...parts, role: 'gateway', nodeId: config.nodeId });
  return {
    accounts,
    authenticator,
    authorizer,
    credentials,
    operatorAccountId: root.accountId,
    keys,
    committer,
    queryApi: {
      serve: (request: Parameters<QueryApi['serve']>[0]) =>
        isKmsRequest(request) ? serveKms(request, kmsApi) : queryApi.serve(request),
    },
    /** True while access keys from the identities file may not have been applied yet. */
    isStarting: () => file?.isStarting === true,
    /** Reloads the identities file and the identity providers' keys. Errors are logged. */
    reload() {
      file?.reload();
      try {
        providers.reload();
      } catch (error) {
        logger.error({ error }, 'cannot reload identity provider keys; keeping the old ones');
      }
    },
    async close() {
      stopWatching();
      await file?.close();
    },
  };
}
