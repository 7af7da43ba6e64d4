import { ok } from 'node:assert';
import { createHash } from 'node:crypto';

import {
  CreateAccessKeyCommand,
  CreateUserCommand,
  PutUserPolicyCommand,
} from '@aws-sdk/client-iam';
import { CreateBucketCommand, PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { seededRandom } from '@azimuth/common';
import { REPLICA_HEADER } from '@azimuth/records';
import { encodeValue } from '@azimuth/s3-protocol';
import type { AppliedEntry } from '@azimuth/testkit';
import { Client } from 'undici';

import { decodeEntry } from '../../../packages/catalog/src/entry-codec';
import {
  allow,
  CLUSTER_REGION,
  ClusterGateway,
  ROOT,
} from '../../../packages/gateway/test/support/cluster-gateway';
import type { Keys } from '../../../packages/gateway/test/support/cluster-gateway';
import { signHeaders } from '../../../packages/gateway/test/support/sigv4-signer';
import { mutate } from '../mutator';
import { BUCKETS, HostileRequests } from './hostile-requests';
import type { FuzzRequest, Seen } from './hostile-requests';
import { HostileValues } from './hostile-values';
import { replay } from './replay';

/** Number of requests in one fuzzing round. Each round has a new cluster. */
export const REQUESTS_PER_ROUND = 1_000;
const SEEN_MAX = 12;
/** Maximum nesting depth of a command. An identity change with policy versions is the deepest. */
const DEPTH_MAX = 8;

interface FuzzResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
}

/**
 * Sends the requests of one seed through a whole gateway into the real state machines, and then
 * replays their logs. The seed decides the requests, but the clock and the ids are not its own.
 *
 * @returns the names of the commands that were applied
 * @throws for a 5xx, a command that the log does not keep as it was, or a replay that differs
 */
export async function fuzzApply(seed: number): Promise<string[]> {
  const random = seededRandom(seed);
  const values = new HostileValues(random);
  const seen: Seen = { versions: [], uploads: [], keyIds: [] };
  const requests = new HostileRequests(values, seen);
  const log: AppliedEntry[] = [];
  const gateway = await ClusterGateway.start({}, (applied) => log.push(applied));
  const client = new Client(gateway.url);
  try {
    const sender = await prepare(gateway);
    for (let count = 0; count < REQUESTS_PER_ROUND; count += 1) {
      const request = requests.next();
      const made = Buffer.from(request.body ?? '');
      const body = made.length > 0 && values.oneIn(20) ? mutate([made], [], random) : made;
      const isSender =
        request.headers?.[REPLICA_HEADER] !== undefined ||
        request.query?.['uploadId'] !== undefined;
      const response = await send(
        client,
        new URL(gateway.url).host,
        { request, body },
        isSender ? sender : ROOT,
      );
      const isFault =
        (response.status >= 500 && response.status !== 501) ||
        response.text.includes('InternalError');
      if (isFault)
        throw new Error(
          [JSON.stringify(request), response.text, ...gateway.log.lines.slice(-2)].join('\n'),
        );
      if (response.status < 300) remember(seen, request, response);
    }
  } finally {
    await client.close();
    await gateway.close();
  }
  for (const { command, data } of log) {
    ok(
      isSame(command, decodeEntry(data).command, DEPTH_MAX),
      `the log has not kept ${JSON.stringify(command)}`,
    );
  }
  for (const kind of ['root', 'index'] as const) {
    await replay(
      kind,
      log.filter((each) => each.kind === kind),
      random,
    );
  }
  return log.map(({ command }) => command.name);
}

/** Creates the buckets, and returns the keys of a user who may send replicas. */
async function prepare(gateway: ClusterGateway): Promise<Keys> {
  const [s3, iam, UserName] = [gateway.s3(), gateway.iam(), 'sender'];
  const [locked, versioned] = BUCKETS;
  await s3.send(new CreateBucketCommand({ Bucket: locked, ObjectLockEnabledForBucket: true }));
  await s3.send(new CreateBucketCommand({ Bucket: versioned }));
  await s3.send(
    new PutBucketVersioningCommand({
      Bucket: versioned,
      VersioningConfiguration: { Status: 'Enabled' },
    }),
  );
  await iam.send(new CreateUserCommand({ UserName, Path: '/replication/' }));
  await iam.send(
    new PutUserPolicyCommand({ UserName, PolicyName: 'all', PolicyDocument: allow('*') }),
  );
  const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName }));
  return { accessKeyId: AccessKey!.AccessKeyId!, secretAccessKey: AccessKey!.SecretAccessKey! };
}

async function send(
  client: Client,
  host: string,
  { request, body }: { readonly request: FuzzRequest; readonly body: Buffer },
  { accessKeyId, secretAccessKey: secretKey }: Keys,
): Promise<FuzzResponse> {
  const { service, method, path, query = {} } = request;
  const encode = (text: string): string => encodeValue(Buffer.from(text).toString());
  const search = Object.entries(query).map((pair) => pair.map(encode).join('='));
  const target = `/${path.map(encode).join('/')}${search.length > 0 ? '?' : ''}${search.join('&')}`;
  const given = Object.entries(request.headers ?? {}).map(([name, value]) => [
    name.toLowerCase(),
    value.replace(/[^!-~]/g, '?'),
  ]);
  const digest = createHash('md5').update(body).digest('base64');
  const unsigned = {
    host,
    ...Object.fromEntries(given),
    ...(body.length > 0 && { 'content-md5': digest }),
  };
  const headers = signHeaders(
    {
      method,
      target,
      headers: unsigned,
      payloadHash: createHash('sha256').update(body).digest('hex'),
    },
    {
      accessKeyId,
      secretKey,
      service,
      region: CLUSTER_REGION,
      timestamp: new Date().toISOString().replace(/[-:]|\.\d+/g, ''),
    },
  );
  const response = await client.request({ method, path: target, headers, body });
  return {
    status: response.statusCode,
    headers: response.headers,
    text: await response.body.text(),
  };
}

function remember(seen: Seen, { path, query }: FuzzRequest, { headers, text }: FuzzResponse): void {
  const add = <T>(list: T[], item: T): void => {
    if (list.push(item) > SEEN_MAX) list.shift();
  };
  const { etag, 'x-amz-version-id': versionId } = headers;
  const uploadId = /<InitiateMultipartUploadResult.*<UploadId>(\w+)/s.exec(text)?.[1];
  const keyId = /"KeyId":"([\w-]+)"/.exec(text)?.[1];
  const upload = seen.uploads.find((each) => each.uploadId === query?.['uploadId']);
  if (typeof versionId === 'string') add(seen.versions, { path, versionId });
  if (uploadId !== undefined) add(seen.uploads, { path, uploadId });
  if (keyId !== undefined) add(seen.keyIds, keyId);
  if (upload !== undefined && typeof etag === 'string') upload.etag = etag;
}

/** Deep equality that calls no method on the values, because their property names are hostile. */
function isSame(made: unknown, logged: unknown, depthLeft: number): boolean {
  if (made instanceof Uint8Array) return Buffer.compare(made, logged as Uint8Array) === 0;
  if (typeof made !== 'object' || made === null) return made === logged;
  const [ours, theirs] = [Object.entries(made), Object.entries(logged ?? {})];
  return (
    depthLeft > 0 &&
    ours.length === theirs.length &&
    ours.every(
      ([name, value], at) =>
        name === theirs[at]![0] && isSame(value, theirs[at]![1], depthLeft - 1),
    )
  );
}
