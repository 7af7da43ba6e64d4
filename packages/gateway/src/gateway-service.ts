import { createHash } from 'node:crypto';

import { AdminApi, listGatewayJob, RequestLog } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { awaitedRootKey, Documents, EventTails, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import type { ClusterView, DataPath, LeaderWatch } from '@azimuth/cluster-client';
import { isBug, listenHostOf, startService } from '@azimuth/common';
import type { FileSystem, Listen, Logger, Service } from '@azimuth/common';
import { ConsoleServer, PublicUrls } from '@azimuth/console';
import { IpRanges } from '@azimuth/iam';
import { Reports, Targets } from '@azimuth/jobs';
import { objectContextOf } from '@azimuth/objects';
import { chooseWriteGroup, regionStateOf } from '@azimuth/placement';
import { JobRunner, logJobFailure } from '@azimuth/runtime';
import type { JobHost, NodeEndpoints, NodeHost } from '@azimuth/runtime';
import { ACCOUNT_RATE_LIMITS, isOwnRequest } from '@azimuth/s3-protocol';
import type { Registry } from 'prom-client';

import { declaredBuckets } from './declared-buckets';
import type { GatewayConfig } from './gateway-config';
import { openIdentity } from './gateway-identity';
import type { GatewayIdentity, IdentityParts } from './gateway-identity';
import { startImport } from './gateway-import';
import { OpenConnections } from './http/connections/open-connections';
import { keepEndingStuckRequests } from './http/connections/stuck-requests';
import { consoleHostOf } from './http/console-host';
import type { ErrorBoundary } from './http/error-boundary';
import { DEFAULT_MINIMUM_PROGRESS } from './http/incoming-body';
import { limitedWarnings } from './http/limited-warnings';
import { AdmissionControl } from './http/limits/admission';
import { Congestion } from './http/limits/congestion';
import { RateLimits } from './http/limits/rate-limits';
import { Pipeline } from './http/pipeline';
import type { PipelineOptions } from './http/pipeline';
import { RequestIds } from './http/request-id';
import { createRequestMetrics } from './http/request-metrics';
import { startGatewayServer } from './http/server';
import type { GatewayServer, RequestHandler, ServerOptions } from './http/server';
import { WebsiteEndpoint } from './http/website-endpoint';
import { downloadsMax, s3RequestsMax } from './machine-limits';
import { destinationInspector } from './s3/configuration/replication/destination-inspector';
import { bulkDeleteLimiter } from './s3/object/delete/delete-objects';
import { formUploadLimiter } from './s3/object/form/post-object';
import type { OperationContext } from './s3/operation';
import { OPERATIONS } from './s3/operations';
import { loadServerCertificate, watchCertificate } from './server-certificate';

export interface GatewayParts extends IdentityParts {
  readonly leaders: LeaderWatch;
  readonly dataPath: DataPath;
  readonly registry: Registry;
  readonly boundary: ErrorBoundary;
  readonly listen: Listen;
  /** Cluster access for the admin API, which rejects all calls if this is absent. */
  readonly admin?: ClusterAccess | null;
}

export interface GatewayService extends Service {
  readonly httpPort: number;
  /** Null when HTTPS is off. */
  readonly httpsPort: number | null;
  readonly websitePort: number | null;
  readonly consolePort: number | null;
  readonly adminPort: number;
  /** Reloads the identities file, the identity providers' keys and the TLS certificate. */
  reload(): void;
}

type SharedOptions = PipelineOptions & Pick<GatewayParts, 'network' | 'listen'>;

/** Every bucket is also a subdomain of this domain, so clients on the same machine need no DNS. */
const LOCAL_DOMAIN = 'localhost';

/**
 * Starts the gateway's servers: the S3, IAM, STS and admin APIs, the console, and metrics. The
 * caller must close the dependencies in `parts` after it has closed the returned service.
 *
 * @throws StoreError INVALID_ARGUMENT for weak credentials or an invalid file named in `config`;
 *   the socket error of a port in use.
 */
export function startGateway(
  config: GatewayConfig,
  parts: GatewayParts,
  nodeHost: NodeHost,
): Promise<GatewayService> {
  const { logger } = parts;
  return startService(async (onClose) => {
    const identity = openIdentity(config, parts);
    onClose(() => identity.close());
    // Cleanups run in reverse order, so the admin port stays open until requests have drained.
    let admin: (Service & { readonly port: number }) | null = null;
    onClose(() => admin?.close());
    const own = operationContextOf(config, parts, identity);
    const context = startImport(own, config, parts, onClose);
    const reports = reportsOf(config, parts, context);
    onClose(() => reports.close());
    // Each server is added once it listens, so that a later startup failure closes it.
    const servers: GatewayServer[] = [];
    onClose(() => Promise.all(servers.map((each) => each.close())));
    const urls = new PublicUrls(config);
    let endpoints: NodeEndpoints | null = null;
    const health = {
      isReady: () => endpoints?.whyNotReady() === null,
      hasDisks: () => hasDisks(parts),
    };
    const shared = pipelineOptionsOf(config, parts, identity, { context, reports, urls, health });
    const { pipeline, server, ports, secured } = await startServers(
      parts.files,
      config,
      { ...shared, network: parts.network, listen: parts.listen },
      servers,
      (host) =>
        new ConsoleServer(config, { ...parts, ...host, credentials: identity.credentials, urls }),
    );
    urls.learnPorts(ports);
    const buckets = declaredBuckets(config, parts);
    const listing = listGatewayJob(parts, config.nodeId, { host: config.host, port: server.port });
    const jobs = new JobRunner(
      [...(parts.admin == null ? [] : [listing]), buckets],
      jobHostOf(parts),
    );
    jobs.start();
    onClose(() => jobs.close());
    onClose(() => pipeline.endListeners());
    onClose(keepEndingStuckRequests(pipeline, servers, parts.clock));
    const isServing = (): boolean => !server.isDraining && !pipeline.isCutOff;
    endpoints = endpointsOf(parts, isServing, identity, buckets.pending);
    admin = await nodeHost.serveAdmin(endpoints, config);
    const allPorts = { ...ports, adminPort: admin.port };
    logger.info({ ...allPorts, region: config.region }, 'gateway started');
    const renew = (): void => {
      for (const each of secured) renewCertificate(parts.files, each, config, logger);
    };
    onClose(async () => {
      for (const each of servers) each.beginDrain();
      if (config.lameDuckMs > 0) await parts.clock.sleep(config.lameDuckMs);
    });
    onClose(watchCertificate(parts, config, renew));
    return {
      ...allPorts,
      reload() {
        identity.reload();
        renew();
      },
    };
  });
}

function jobHostOf(parts: GatewayParts): JobHost {
  const onFailure: JobHost['onFailure'] = (error, fields) => {
    if (isBug(error)) parts.boundary.report('background', error, fields);
    else logJobFailure(parts.logger, error, fields);
  };
  return { ...parts, onFailure };
}

function reportsOf(config: GatewayConfig, parts: GatewayParts, context: OperationContext): Reports {
  const { files, boundary, registry } = parts;
  const [{ nodeId }, hostId] = [config, hostIdOf(config)];
  const logger = limitedWarnings(parts.logger, parts.clock);
  const options = { logIntervalMs: config.logIntervalMs, mayLead: parts.siblings.index === 0 };
  const { isReservedPath } = parts.admin ?? {};
  return new Reports(
    { context, files, nodeId, hostId, boundary, logger, isReservedPath },
    options,
    registry,
  );
}

function endpointsOf(
  { registry, view, boundary }: GatewayParts,
  isServing: () => boolean,
  { keys, isStarting }: GatewayIdentity,
  pendingBuckets: ReadonlySet<string>,
): NodeEndpoints {
  const whyNotReady = (): string | null => {
    const rootKey = awaitedRootKey(keys.kms.keyring.rootKey);
    if (rootKey !== null) return rootKey;
    if (!isServing()) return 'a reachable metadata leader';
    if (pendingBuckets.size > 0) return 'the declared buckets to be created';
    return isStarting() ? 'the identities file to be applied' : null;
  };
  const whyNotActive = (): string | null =>
    whyNotReady() === null && takesWrites(view) ? null : 'this region to become active';
  const guarded = (condition: () => string | null) => () => {
    try {
      return condition();
    } catch (error) {
      boundary.report('request', error);
      return 'a health check without an internal error';
    }
  };
  return {
    registry,
    whyNotReady: guarded(whyNotReady),
    conditions: { '/active': guarded(whyNotActive) },
  };
}

function hasDisks({ view, random }: GatewayParts): boolean {
  const isSuspect = (): boolean => false;
  return chooseWriteGroup(view.map(), { kind: 'erasure', isSuspect, random }) !== null;
}

/** True if the cluster view is fresh and shows this region as active for client writes. */
function takesWrites(view: ClusterView): boolean {
  return view.ageMs() <= WATCH_AGE_MAX_MS && regionStateOf(view.map()).mode === 'active';
}

function serverOptionsOf(config: GatewayConfig, shared: SharedOptions): ServerOptions {
  return {
    ...shared,
    host: listenHostOf(config),
    port: config.httpPort,
    connections: new OpenConnections({
      ...shared,
      connectionsMax: config.connectionsMax,
      connectionsPerAddressMax: connectionsPerAddressMax(config, shared.logger),
    }),
    headersTimeoutMs: config.headersTimeoutMs,
    keepAliveTimeoutMs: config.keepAliveTimeoutMs,
    drainMs: config.drainMs,
  };
}

/** Starts the HTTP server and, if configured, the HTTPS, website and console servers. */
async function startServers(
  files: FileSystem,
  config: GatewayConfig,
  shared: SharedOptions,
  started: GatewayServer[],
  openConsole: (host: ReturnType<typeof consoleHostOf>) => RequestHandler,
) {
  const { httpsPort, websitePort, consolePort } = config;
  const tls =
    httpsPort === undefined
      ? null
      : { port: httpsPort, certificate: loadServerCertificate(files, config) };
  const options = serverOptionsOf(config, shared);
  const start = async (handler: RequestHandler, more?: Partial<ServerOptions>) => {
    const one = await startGatewayServer(handler, { ...options, ...more });
    started.push(one);
    return one;
  };
  const pipeline = new Pipeline(shared);
  const server = await start(pipeline);
  const tlsServer = tls && (await start(pipeline, tls));
  const websiteServer =
    websitePort === undefined
      ? null
      : await start(new WebsiteEndpoint(shared), { port: websitePort });
  const consoleServer =
    consolePort === undefined
      ? null
      : await start(openConsole(consoleHostOf(pipeline, shared)), { ...tls, port: consolePort });
  const ports = {
    httpPort: server.port,
    httpsPort: tlsServer?.port ?? null,
    websitePort: websiteServer?.port ?? null,
    consolePort: consoleServer?.port ?? null,
  };
  const secured = tls === null ? [] : [tlsServer, consoleServer].filter((each) => each !== null);
  return { pipeline, server, ports, secured };
}

function operationContextOf(
  { region, encryptByDefault, rootKey, allowLockWithoutDigest, minioCompatibility }: GatewayConfig,
  { metadata, view, dataPath, network, clock, random, siblings }: GatewayParts,
  { accounts, authorizer, keys, committer }: GatewayIdentity,
): OperationContext {
  return {
    ...objectContextOf(
      { metadata, view, dataPath, clock, random, region, keys, encryptByDefault },
      siblings,
    ),
    accounts,
    authorizer,
    committer,
    destinations: destinationInspector(rootKey ?? null, { network, clock }),
    targets: new Targets({ metadata, view, network, clock, rootKey }),
    tails: new EventTails({ metadata, view, clock }),
    // Each request copies this object and sets this field. V8 is faster if it already exists.
    onCopySource: undefined,
    bulkDeletes: bulkDeleteLimiter(),
    formUploads: formUploadLimiter(),
    allowLockWithoutDigest: allowLockWithoutDigest || minioCompatibility,
    minioCompatibility,
  };
}

function pipelineOptionsOf(
  config: GatewayConfig,
  parts: GatewayParts,
  identity: GatewayIdentity,
  {
    context,
    reports,
    urls,
    health,
  }: Pick<PipelineOptions, 'context' | 'health'> & { reports: Reports; urls: PublicUrls },
): PipelineOptions {
  const { leaders, clock, random, registry, admin: cluster = null } = parts;
  const { authenticator, authorizer, queryApi } = identity;
  const requestLog = new RequestLog(clock);
  const adminApi = new AdminApi({ ...parts, ...identity, cluster, requests: requestLog });
  const admission = new AdmissionControl({
    requestsInFlightMax: s3RequestsMax(config.requestsInFlightMax, config.connectionsMax),
    downloadsMax: downloadsMax(config.bodyMemoryBytes),
    rateLimits: new RateLimits({
      ofAccounts: new Documents(context, ACCOUNT_RATE_LIMITS),
      accounts: context.accounts,
      clock,
      registry,
      siblings: parts.siblings,
    }),
    congestion: new Congestion(clock),
    clock,
  });
  return {
    operations: OPERATIONS,
    context,
    onServed: (served) => reports.record(served),
    leaders,
    authenticator,
    authorizer: admission.slicing(authorizer),
    queryApi: {
      serve: (request) => (isOwnRequest(request.head) ? adminApi : queryApi).serve(request),
    },
    consoleUrlOf: (host) => urls.console(host),
    health,
    requestLog,
    trustedProxies: new IpRanges(config.trustedProxies),
    domains: [...config.domains, LOCAL_DOMAIN],
    hostId: hostIdOf(config),
    requestIds: new RequestIds(random),
    admission,
    minimumProgress: DEFAULT_MINIMUM_PROGRESS,
    tellsLogPositions: config.tellsLogPositions,
    clock,
    logger: limitedWarnings(parts.logger, clock),
    metrics: createRequestMetrics(registry),
    boundary: parts.boundary,
  };
}

/** Returns the opaque S3 host id: a hash that identifies this node only to operators. */
function hostIdOf({ clusterId, nodeId }: GatewayConfig): string {
  return createHash('sha256').update(`${clusterId}/${nodeId}`).digest('base64url');
}

/** By default, one address may take three quarters of all connections. */
function connectionsPerAddressMax(config: GatewayConfig, logger: Logger): number {
  const { connectionsMax } = config;
  const limit = config.connectionsPerAddressMax ?? Math.ceil((connectionsMax * 3) / 4);
  if (limit > 0 && limit < connectionsMax) return limit;
  logger.warn({ connectionsMax }, 'connections per address not limited');
  return connectionsMax;
}

function renewCertificate(
  files: FileSystem,
  server: GatewayServer,
  config: GatewayConfig,
  logger: Logger,
): void {
  try {
    server.setCertificate(loadServerCertificate(files, config));
  } catch (error) {
    logger.error({ error }, 'cannot load the new certificate; keeping the current one');
  }
}
