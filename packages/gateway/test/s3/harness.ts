import { EventTails, ObjectKeys } from '@azimuth/cluster-client';
import { seededRandom, systemFiles, systemNetwork } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import {
  accountDirectory,
  ANONYMOUS,
  IdentityCommitter,
  PolicyAuthorizer,
  rootOfAccount,
} from '@azimuth/iam';
import type { Principal, RequestAccess } from '@azimuth/iam';
import { Targets } from '@azimuth/jobs';
import { decisionOn, locateObject, objectContextOf } from '@azimuth/objects';
import { checkHeaders, parseXml, toS3Error } from '@azimuth/s3-protocol';
import type { S3Response, XmlElement } from '@azimuth/s3-protocol';
import { MemoryMetadataClient, TEST_ROOT_KEY } from '@azimuth/testkit';

import { MemoryDataPath } from '../../../objects/test/memory-data-path';
import type {
  DestinationState,
  InspectedDestination,
} from '../../src/s3/configuration/replication/destination-inspector';
import { bulkDeleteLimiter } from '../../src/s3/object/delete/delete-objects';
import { formUploadLimiter } from '../../src/s3/object/form/post-object';
import type { OperationContext } from '../../src/s3/operation';
import { isRefused, OPERATIONS } from '../../src/s3/operations';
import type { FormSender, S3Request, SignedForm } from '../../src/s3/request';
import { ManualClock } from '../support/manual-clock';

export const OWNER = rootOfAccount({
  accountId: '000000000001',
  canonicalId: '1'.repeat(64),
  displayName: 'owner',
});
export const STRANGER = rootOfAccount({
  accountId: '000000000002',
  canonicalId: '2'.repeat(64),
  displayName: 'stranger',
});
export const BUCKET = 'some-bucket';

const FULL_ACCESS: RequestAccess = {
  require: () => Promise.resolve(),
  isAllowed: () => Promise.resolve(true),
};

/** Accepts every signed form as the owner's. Other tests check signatures. */
function anonymousForm({ signed }: SignedForm): FormSender {
  return { principal: signed === null ? ANONYMOUS : OWNER, access: FULL_ACCESS };
}

export interface Call {
  readonly bucket?: string | null;
  readonly key?: string | null;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** Trailers that are announced and sent after the body. */
  readonly trailers?: Readonly<Record<string, string>>;
  /** Overrides the declared body length. */
  readonly sizeBytes?: number | null;
  readonly principal?: Principal;
  readonly isSecure?: boolean;
  /** The caller's permissions. By default, everything is allowed. */
  readonly access?: RequestAccess;
  readonly authenticateForm?: S3Request['authenticateForm'];
  readonly signal?: AbortSignal;
}

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly bytes: Buffer;
  /** The error code; null for a success. */
  readonly code: string | null;
  readonly message: string | null;
  readonly detail: Readonly<Record<string, string | number>>;
}

/** Runs the operations on the reference models, without HTTP and without a cluster. */
export class Harness {
  readonly clock: ManualClock;
  readonly random: Random;
  readonly dataPath: MemoryDataPath;
  readonly metadata: MemoryMetadataClient;
  readonly context: OperationContext;
  viewAgeMs = 0;
  /** Receives the messages of all notification targets. */
  publish: (body: string) => Promise<void> = () => Promise.resolve();
  /** The buckets in other regions, by name. */
  readonly destinationStates = new Map<string, DestinationState>();
  readonly inspected: InspectedDestination[] = [];

  private constructor(
    metadata: MemoryMetadataClient,
    { clock, random }: { readonly clock: ManualClock; readonly random: Random },
    region: string,
  ) {
    this.clock = clock;
    this.random = random;
    this.metadata = metadata;
    this.dataPath = new MemoryDataPath(random, () => clock.wallMs());
    const accounts = accountDirectory(metadata.view, OWNER);
    const view = new Proxy(metadata.view, {
      get: (target, name) => {
        if (name === 'ageMs') return () => this.viewAgeMs;
        const value: unknown = Reflect.get(target, name);
        return typeof value === 'function' ? (value.bind(target) as unknown) : value;
      },
    });
    this.context = {
      ...objectContextOf({
        metadata,
        view,
        dataPath: this.dataPath,
        clock,
        random,
        region,
        keys: new ObjectKeys(
          { rootKey: TEST_ROOT_KEY },
          { files: systemFiles, network: systemNetwork, metadata, view, clock },
        ),
        encryptByDefault: true,
      }),
      authorizer: new PolicyAuthorizer({ view, accounts, region }),
      targets: new Targets({
        network: systemNetwork,
        metadata,
        view,
        clock,
        rootKey: TEST_ROOT_KEY,
        connect: () =>
          Promise.resolve({
            publish: (message) => this.publish(message.body),
            close: () => Promise.resolve(),
          }),
      }),
      tails: new EventTails({ metadata, view, clock }),
      bulkDeletes: bulkDeleteLimiter(),
      formUploads: formUploadLimiter(),
      accounts,
      committer: new IdentityCommitter({ metadata, view, clock }),
      destinations: {
        inspect: (destination) => {
          this.inspected.push(destination);
          return Promise.resolve(this.destinationStates.get(destination.bucket) ?? 'missing');
        },
      },
    };
  }

  static async create(indexGroups = 3, region = 'us-east-1'): Promise<Harness> {
    const tools = { clock: new ManualClock(), random: seededRandom(20_261_122) };
    const settings = {
      clusterId: 'c'.repeat(32),
      region,
      zones: ['a', 'b', 'c'],
      erasureProfile: { k: 4, m: 2 },
      replicaProfile: { k: 1, m: 2 },
      inlineBytesMax: 8192,
      replicaBytesMax: 131_072,
      blockBytes: 65_536,
      indexGroups,
    };
    const metadata = await MemoryMetadataClient.create({ settings, ...tools });
    return new Harness(metadata, tools, region);
  }

  async bucket(name = BUCKET): Promise<void> {
    const reply = await this.send('CreateBucket', { bucket: name, key: null });
    expect(reply).toMatchObject({ status: 200 });
  }

  async setVersioning(versioning: 'enabled' | 'suspended', name = BUCKET): Promise<void> {
    const { bucketId } = (await this.metadata.queryRoot('GetBucket', { name }))!;
    await this.metadata.root('SetBucketVersioning', { name, bucketId, versioning });
  }

  put(key: string, body: string | Uint8Array, call: Call = {}): Promise<Reply> {
    return this.send('PutObject', { key, body, ...call });
  }

  get(key: string, call: Call = {}): Promise<Reply> {
    return this.send('GetObject', { key, ...call });
  }

  async #request(call: Call): Promise<S3Request> {
    const request = makeRequest(call);
    const { bucket, key, signal } = request;
    const record = bucket === null ? null : await this.metadata.view.bucket(bucket);
    const locate = () => locateObject(record!, key!, this.context);
    const versionId = request.query.get('versionId') ?? null;
    const decision = decisionOn(locate, { versionId, signal }, this.context);
    return { ...request, bucketRecord: record, decision };
  }

  /** Runs an operation as the pipeline does, and reads the whole response. */
  async send(name: string, call: Call = {}): Promise<Reply> {
    const operation = OPERATIONS.get(name);
    if (operation === undefined || isRefused(operation)) throw new Error(`no operation ${name}`);
    try {
      const request = await this.#request(call);
      checkHeaders(name, request.headers);
      return await readReply(await operation.handle(request, this.context));
    } catch (error) {
      const refusal = toS3Error(error);
      if (refusal.code === 'InternalError') throw error;
      const { status, headers, code, message, detail } = refusal;
      return { status, headers, bytes: Buffer.alloc(0), code, message, detail };
    }
  }
}

const TIME_STEP_MS = 50;

/** Advances the harness clock until `sent` settles. Returns the reply and the elapsed time. */
export async function whileTimePasses(
  { clock }: Harness,
  sent: Promise<Reply>,
): Promise<{ readonly reply: Reply; readonly afterMs: number }> {
  const sentMs = clock.monotonicMs();
  const response: { reply?: Reply } = {};
  const received = sent.then((reply) => {
    response.reply = reply;
  });
  // When `received` rejects, the test must fail.
  await Promise.race([received, new Promise((resolve) => setImmediate(resolve))]);
  while (response.reply === undefined) {
    clock.advance(TIME_STEP_MS);
    await Promise.race([received, new Promise((resolve) => setImmediate(resolve))]);
  }
  return { reply: response.reply, afterMs: clock.monotonicMs() - sentMs };
}

function makeRequest(call: Call): Omit<S3Request, 'bucketRecord' | 'decision'> {
  const body = Buffer.from(call.body ?? '');
  const trailers = new Map(Object.entries(call.trailers ?? {}));
  return {
    requestId: 'TEST',
    notes: {},
    method: 'TEST',
    bucket: call.bucket === undefined ? BUCKET : call.bucket,
    key: call.key ?? null,
    query: new Map(Object.entries(call.query ?? {})),
    rawQuery: [],
    headers: new Map(Object.entries(call.headers ?? {})),
    principal: call.principal ?? OWNER,
    access: call.access ?? FULL_ACCESS,
    authenticateForm: call.authenticateForm ?? anonymousForm,
    sourceIp: '127.0.0.1',
    isSecure: call.isSecure ?? false,
    bucketUrl: `http://localhost:9000/${BUCKET}`,
    body: {
      sizeBytes: call.sizeBytes === undefined ? body.byteLength : call.sizeBytes,
      source: {
        async readInto(sink) {
          for (let at = 0; at < body.byteLength; at += 700) await sink(body.subarray(at, at + 700));
        },
      },
      trailers: () => trailers,
      announcedTrailers: [...trailers.keys()],
    },
    signal: call.signal ?? new AbortController().signal,
  };
}

async function readReply({ status, headers = {}, body }: S3Response): Promise<Reply> {
  const none = { code: null, message: null, detail: {} };
  if (body === undefined) return { status, headers, bytes: Buffer.alloc(0), ...none };
  if (body.kind === 'xml' || body.kind === 'text') {
    const text = body.kind === 'xml' ? body.document : body.text;
    return { status, headers, bytes: Buffer.from(text), ...none };
  }
  if (body.kind === 'stream') throw new Error('no S3 operation responds with a stream');
  const chunks: Buffer[] = [];
  await body.write((chunk) => {
    chunks.push(Buffer.from(chunk));
    return undefined;
  });
  const bytes = Buffer.concat(chunks);
  expect(bytes.byteLength).toBe(body.sizeBytes);
  return { status, headers, bytes, ...none };
}

/** Parses the document of a reply. */
export function documentOf(reply: Reply): XmlElement {
  expect(reply.code).toBeNull();
  return parseXml(reply.bytes);
}

/** The texts of all elements with this path, in document order. */
export function texts(root: XmlElement, ...path: string[]): string[] {
  let found = [root];
  for (const name of path) {
    found = found.flatMap((parent) => parent.children.filter((child) => child.name === name));
  }
  return found.map((one) => one.text);
}

/** The text of the only element with this path; null when there is none. */
export function text(root: XmlElement, ...path: string[]): string | null {
  const found = texts(root, ...path);
  expect(found.length).toBeLessThan(2);
  return found[0] ?? null;
}
