import { createDataPath, EventTails, ObjectKeys } from '@azimuth/cluster-client';
import type {
  ClusterView,
  ErasureDataPath,
  MetadataClient,
  StorageClient,
} from '@azimuth/cluster-client';
import { silentLogger, StoreError, systemFiles, systemNetwork } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { Codec } from '@azimuth/erasure';
import { isRefused, OPERATIONS } from '@azimuth/gateway';
import { Targets } from '@azimuth/jobs';
import { objectContextOf } from '@azimuth/objects';

import { bulkDeleteLimiter } from '../../../packages/gateway/src/s3/object/delete/delete-objects';
import { formUploadLimiter } from '../../../packages/gateway/src/s3/object/form/post-object';
import type { OperationContext } from '../../../packages/gateway/src/s3/operation';
import type { S3Request } from '../../../packages/gateway/src/s3/request';
import { accountDirectory } from '../../../packages/iam/src/access/principals/accounts';
import { ANONYMOUS, rootOfAccount } from '../../../packages/iam/src/access/principals/principal';
import { VersionDecision } from '../../../packages/iam/src/access/version-decision';
import { IdentityCommitter } from '../../../packages/iam/src/identity/iam/identity-committer';
import { S3Error } from '../../../packages/s3-protocol/src/messages/s3-error';

const OWNER = rootOfAccount({
  accountId: '000000000001',
  canonicalId: '1'.repeat(64),
  displayName: 'owner',
});
const PIECE_BYTES = 40_000;

export interface LocalGatewayOptions {
  readonly metadata: MetadataClient;
  readonly storage: StorageClient;
  readonly view: ClusterView;
  readonly codec: Codec;
  readonly clock: Clock;
  readonly random: Random;
}

export interface GatewayCall {
  readonly bucket: string;
  readonly key: string | null;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export interface GatewayResponse {
  readonly status: number;
  readonly bytes: Buffer;
}

/** Runs the S3 operations on the real data path, without HTTP. */
export class LocalGateway {
  readonly dataPath: ErasureDataPath;
  readonly #context: OperationContext;

  constructor(options: LocalGatewayOptions) {
    const { metadata, view, clock, random } = options;
    this.dataPath = createDataPath({ ...options, logger: silentLogger, zone: 'a' });
    this.#context = {
      ...objectContextOf({
        metadata,
        view,
        clock,
        random,
        dataPath: this.dataPath,
        region: 'here',
        keys: new ObjectKeys({}, { ...options, files: systemFiles, network: systemNetwork }),
        encryptByDefault: false,
      }),
      authorizer: { isAllowed: () => true },
      targets: new Targets({ network: systemNetwork, metadata, view, clock }),
      tails: new EventTails({ metadata, view, clock }),
      bulkDeletes: bulkDeleteLimiter(),
      formUploads: formUploadLimiter(),
      accounts: accountDirectory(view, OWNER),
      committer: new IdentityCommitter({ metadata, view, clock }),
      destinations: { inspect: () => Promise.resolve('missing') },
    };
  }

  /**
   * Sends a request. Returns status 0 if the outcome is unknown. Throws other errors, because they
   * are bugs.
   */
  async send(name: string, call: GatewayCall): Promise<GatewayResponse> {
    const operation = OPERATIONS.get(name);
    if (operation === undefined || isRefused(operation)) throw new Error(`no operation ${name}`);
    try {
      const { status, body } = await operation.handle(await this.#requestOf(call), this.#context);
      if (body === undefined) return { status, bytes: Buffer.alloc(0) };
      if (body.kind === 'xml' || body.kind === 'text') {
        return { status, bytes: Buffer.from(body.kind === 'xml' ? body.document : body.text) };
      }
      const chunks: Buffer[] = [];
      await body.write((chunk) => void chunks.push(Buffer.from(chunk)));
      return { status, bytes: Buffer.concat(chunks) };
    } catch (error) {
      if (error instanceof S3Error) return { status: error.status, bytes: Buffer.alloc(0) };
      if (error instanceof StoreError) return { status: 0, bytes: Buffer.alloc(0) };
      throw error;
    }
  }

  async #requestOf(call: GatewayCall): Promise<S3Request> {
    const bucketRecord = await this.#context.view.bucket(call.bucket);
    return { ...requestOf(call), bucketRecord };
  }
}

function requestOf({
  bucket,
  key,
  query = {},
  body = Buffer.alloc(0),
}: GatewayCall): Omit<S3Request, 'bucketRecord'> {
  const access = { require: () => Promise.resolve(), isAllowed: () => Promise.resolve(true) };
  return {
    notes: {},
    requestId: 'R',
    method: 'ANY',
    bucket,
    key,
    headers: new Map(),
    principal: OWNER,
    // Everything is allowed, so no permission check ever loads a version.
    decision: new VersionDecision(() => Promise.resolve(null)),
    access,
    sourceIp: '127.0.0.1',
    isSecure: false,
    bucketUrl: 'http://localhost',
    query: new Map(Object.entries(query)),
    rawQuery: [],
    authenticateForm: () => ({ principal: ANONYMOUS, access }),
    body: {
      sizeBytes: body.byteLength,
      source: {
        async readInto(sink) {
          for (let at = 0; at < body.byteLength; at += PIECE_BYTES) {
            await sink(body.subarray(at, at + PIECE_BYTES));
          }
        },
      },
      trailers: () => new Map(),
      announcedTrailers: [],
    },
    signal: new AbortController().signal,
  };
}
