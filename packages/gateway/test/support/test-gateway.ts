import { request as httpRequest } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:net';

import { RequestLog } from '@azimuth/admin';
import { IdentityTable } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { seededRandom, silentLogger, systemClock, systemNetwork } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import {
  accountDirectory,
  Authenticator,
  clusterRootPrincipal,
  formatTimestamp,
  IpRanges,
  PolicyAuthorizer,
  QueryApi,
  singleCredentialStore,
} from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';
import { Registry } from 'prom-client';

import type { ServerCertificate } from '../../src/adapters/https-server';
import { OpenConnections } from '../../src/http/connections/open-connections';
import { ErrorBoundary } from '../../src/http/error-boundary';
import { DEFAULT_MINIMUM_PROGRESS } from '../../src/http/incoming-body';
import type { MinimumProgress } from '../../src/http/incoming-body';
import { AdmissionControl } from '../../src/http/limits/admission';
import { Congestion } from '../../src/http/limits/congestion';
import { RateLimits } from '../../src/http/limits/rate-limits';
import { Pipeline } from '../../src/http/pipeline';
import { RequestIds } from '../../src/http/request-id';
import { createRequestMetrics } from '../../src/http/request-metrics';
import { startGatewayServer } from '../../src/http/server';
import type { GatewayServer } from '../../src/http/server';
import type { Operation, OperationContext } from '../../src/s3/operation';
import { sha256, signHeaders } from './sigv4-signer';

export const ACCESS_KEY = 'TESTACCESSKEY0001';
export const SECRET_KEY = 'a secret that only tests know';
export const REGION = 'eu-test-1';

/**
 * A minimal store with the interface of the real one. It keeps objects in a map, and shows them
 * when their body is complete.
 */
export class MemoryObjects {
  readonly objects = new Map<string, Buffer>();

  readonly operations: readonly Operation[] = [
    operation('PutObject', 'stream', async (request) => {
      const chunks: Buffer[] = [];
      await request.body.source.readInto((chunk) => {
        chunks.push(Buffer.from(chunk));
        return undefined;
      });
      this.objects.set(`${request.bucket ?? ''}/${request.key ?? ''}`, Buffer.concat(chunks));
      return { status: 200, headers: { etag: '"0"' } };
    }),
    operation('GetObject', 'none', (request) => this.#read(request.bucket, request.key)),
    operation('HeadObject', 'none', (request) => this.#read(request.bucket, request.key)),
    operation('DeleteObject', 'none', (request) => {
      this.objects.delete(`${request.bucket ?? ''}/${request.key ?? ''}`);
      return { status: 204 };
    }),
    operation('ListBuckets', 'none', () => ({
      status: 200,
      body: { kind: 'xml', document: '<ListAllMyBucketsResult/>' },
    })),
    operation('CreateBucket', 'document', async (request) => {
      await request.body.source.readInto(() => undefined);
      return { status: 200, headers: { location: `/${request.bucket ?? ''}` } };
    }),
  ];

  #read(bucket: string | null, key: string | null): ReturnType<Operation['handle']> {
    const bytes = this.objects.get(`${bucket ?? ''}/${key ?? ''}`);
    if (bytes === undefined) throw new S3Error('NoSuchKey', { Key: key ?? '' });
    return Promise.resolve({
      status: 200,
      headers: { 'content-type': 'application/octet-stream' },
      body: {
        kind: 'bytes',
        sizeBytes: bytes.length,
        write: async (sink) => {
          for (let at = 0; at < bytes.length; at += 65_536) {
            await sink(bytes.subarray(at, at + 65_536));
          }
        },
      },
    });
  }
}

export function operation(
  name: string,
  body: 'none' | 'document' | 'stream',
  handle: (
    ...args: Parameters<Operation['handle']>
  ) => Awaited<ReturnType<Operation['handle']>> | ReturnType<Operation['handle']>,
): Operation {
  return {
    name,
    ...(body === 'stream' && { isStreamed: true }),
    ...(body === 'document' && { documentBytesMax: 1024 * 1024 }),
    handle: async (...args) => handle(...args),
  };
}

export interface TestGateway {
  readonly port: number;
  readonly host: string;
  readonly url: string;
  readonly store: MemoryObjects;
  readonly registry: Registry;
  readonly server: GatewayServer;
  readonly pipeline: Pipeline;
  close(): Promise<void>;
}

export interface TestGatewayOptions {
  readonly clock?: Clock;
  readonly operations?: readonly Operation[];
  readonly requestsInFlightMax?: number;
  readonly minimumProgress?: MinimumProgress;
  readonly headersTimeoutMs?: number;
  readonly connectionsPerAddressMax?: number;
  readonly drainMs?: number;
  readonly certificate?: ServerCertificate;
  /** The operation context. Defaults to a stub in which every bucket exists. */
  readonly context?: OperationContext;
  /** Age of the view of the cluster. Default: 0. */
  readonly viewAgeMs?: () => number;
  /** How long a Raft leader has been unresponsive. Default: 0. */
  readonly leaderUnresponsiveMs?: () => number;
  readonly noteRequests?: (count: number) => void;
}

export async function startTestGateway(options: TestGatewayOptions = {}): Promise<TestGateway> {
  const store = new MemoryObjects();
  const registry = new Registry();
  const clock = options.clock ?? systemClock;
  const requestIds = new RequestIds(seededRandom(1));
  const credential = {
    accessKeyId: ACCESS_KEY,
    secretKey: SECRET_KEY,
    principal: clusterRootPrincipal('test'),
  };
  const view =
    options.context?.view ?? viewOfEveryBucket(credential.principal.canonicalId, options.viewAgeMs);
  const authenticator = new Authenticator(singleCredentialStore(credential), REGION);
  const boundary = new ErrorBoundary(silentLogger, registry);
  const pipeline = new Pipeline({
    health: { isReady: () => true, hasDisks: () => true },
    boundary,
    onServed: () => undefined,
    operations: new Map(
      [...store.operations, ...(options.operations ?? [])].map((each) => [each.name, each]),
    ),
    // The operations above use only these fields of the context.
    context: options.context ?? ({ region: REGION, view } as OperationContext),
    leaders: {
      noteRequests: options.noteRequests ?? (() => undefined),
      unresponsiveMs: options.leaderUnresponsiveMs ?? (() => 0),
    },
    authenticator,
    queryApi: new QueryApi({
      authenticator,
      services: [],
      view: { ageMs: () => 0 },
      logger: silentLogger,
    }),
    authorizer: new PolicyAuthorizer({
      view,
      accounts: accountDirectory(view, credential.principal),
      region: REGION,
    }),
    consoleUrlOf: () => null,
    requestLog: new RequestLog(clock),
    trustedProxies: new IpRanges([]),
    domains: ['localhost', 's3.example.test'],
    hostId: 'test-host',
    requestIds,
    admission: new AdmissionControl({
      requestsInFlightMax: options.requestsInFlightMax ?? 64,
      downloadsMax: 64,
      rateLimits: new RateLimits({
        ofAccounts: { all: () => new Map() },
        accounts: { byCanonicalId: () => null },
        clock,
        registry,
      }),
      congestion: new Congestion(clock, () => clock.monotonicMs()),
      clock,
    }),
    tellsLogPositions: false,
    minimumProgress: options.minimumProgress ?? DEFAULT_MINIMUM_PROGRESS,
    clock,
    logger: silentLogger,
    metrics: createRequestMetrics(registry),
  });
  const server = await startGatewayServer(pipeline, {
    network: systemNetwork,
    host: '127.0.0.1',
    port: 0,
    boundary,
    connections: new OpenConnections({
      connectionsMax: 200,
      connectionsPerAddressMax: options.connectionsPerAddressMax ?? 200,
      trustedProxies: new IpRanges([]),
      logger: silentLogger,
    }),
    headersTimeoutMs: options.headersTimeoutMs ?? 10_000,
    keepAliveTimeoutMs: 60_000,
    drainMs: options.drainMs ?? 100,
    hostId: 'test-host',
    requestIds,
    clock: systemClock,
    logger: silentLogger,
    ...(options.certificate === undefined ? {} : { certificate: options.certificate }),
  });
  const host = `127.0.0.1:${server.port}`;
  const url = `http://${host}`;
  return {
    port: server.port,
    host,
    url,
    store,
    registry,
    server,
    pipeline,
    close: () => server.close(),
  };
}

/** A view in which every bucket exists and belongs to the one account. */
function viewOfEveryBucket(owner: string, ageMs = (): number => 0): ClusterView {
  const identities = IdentityTable.of(0, []);
  const bucket = (name: string): Promise<BucketRecord> =>
    Promise.resolve({
      name,
      bucketId: '0'.repeat(32),
      createdMs: 0,
      owner,
      versioning: 'unversioned',
      configurations: { ownership: '"BucketOwnerEnforced"' },
      deletingSinceMs: null,
      deletionMark: 0,
    });
  return { bucket, identities: () => identities, ageMs } as unknown as ClusterView;
}

export interface TestResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** `<Code>` of an error document. */
  readonly code: string | null;
}

export function send(
  gateway: Pick<TestGateway, 'port'>,
  request: {
    readonly method: string;
    readonly target: string;
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: Uint8Array;
  },
): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const { method, target, headers, body } = request;
    const outgoing = httpRequest(
      {
        host: '127.0.0.1',
        port: gateway.port,
        method,
        path: target,
        headers:
          body === undefined || 'transfer-encoding' in headers
            ? headers
            : { ...headers, 'content-length': String(body.length) },
        agent: false,
      },
      (incoming) => {
        const chunks: Buffer[] = [];
        incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
        incoming.on('error', reject);
        incoming.on('end', () => {
          const bytes = Buffer.concat(chunks);
          resolve({
            status: incoming.statusCode ?? 0,
            headers: incoming.headers,
            body: bytes,
            code: codeOf(bytes.toString()),
          });
        });
      },
    );
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}

export function codeOf(document: string): string | null {
  return /<Code>(\w+)<\/Code>/.exec(document)?.[1] ?? null;
}

/** Sends the bytes unchanged, and returns everything that arrives until the server closes. */
export function sendRaw(gateway: TestGateway, bytes: string | Uint8Array): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(gateway.port, '127.0.0.1');
    let received = '';
    socket.on('data', (chunk: Buffer) => (received += chunk.toString('latin1')));
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNRESET') resolve(received);
      else reject(error);
    });
    socket.on('close', () => resolve(received));
    socket.write(bytes);
  });
}

/** Sends a request for `/bucket/key` with a valid signature. */
export function sendSigned(
  gateway: TestGateway,
  method: string,
  body?: Buffer,
): Promise<TestResponse> {
  const request = { method, target: '/bucket/key', payloadHash: sha256(body ?? '') };
  const signer = { accessKeyId: ACCESS_KEY, secretKey: SECRET_KEY, region: REGION };
  const headers = signHeaders(
    { ...request, headers: { host: gateway.host } },
    { ...signer, timestamp: formatTimestamp(Date.now()) },
  );
  return send(gateway, { ...request, headers, ...(body && { body }) });
}
