import { createHash } from 'node:crypto';

import {
  CreateAccessKeyCommand,
  CreateUserCommand,
  PutUserPolicyCommand,
} from '@aws-sdk/client-iam';
import {
  CompleteMultipartUploadCommand,
  CreateBucketCommand,
  CreateMultipartUploadCommand,
  PutBucketOwnershipControlsCommand,
  PutBucketVersioningCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import type { ChecksumAlgorithm, S3Client } from '@aws-sdk/client-s3';
import { required } from '@azimuth/common';
import { indexGroupOfKey } from '@azimuth/records';
import type { VersionBody, VersionHead } from '@azimuth/records';

import {
  allow,
  CLUSTER_REGION,
  ClusterGateway,
} from '../../../gateway/test/support/cluster-gateway';
import type { VersionContent } from '../../src/destination/destination';
import type { DestinationAddress } from '../../src/destination/remote-bucket';
import { openContent } from '../../src/version-content';

export const BUCKET = 'photos';
const SENDER = 'from-one';

/** The permissions that docs/operations/replication-targets.md asks for. */
export const ACTIONS = {
  azimuth: [
    's3:ListBucket',
    's3:ListBucketVersions',
    's3:GetBucketVersioning',
    's3:PutObject',
    's3:DeleteObject',
    's3:AbortMultipartUpload',
    's3:ListMultipartUploadParts',
    's3:PutObjectRetention',
    's3:PutObjectLegalHold',
    's3:ReplicateObject',
    's3:ReplicateDelete',
    's3:ReplicateTags',
  ],
  s3: [
    's3:ListBucketVersions',
    's3:GetBucketVersioning',
    's3:GetObjectVersion',
    's3:PutObject',
    's3:GetObjectVersionTagging',
    's3:PutObjectTagging',
    's3:PutObjectVersionTagging',
    's3:DeleteObject',
    's3:AbortMultipartUpload',
    's3:ListMultipartUploadParts',
    's3:PutObjectRetention',
    's3:PutObjectLegalHold',
    's3:GetObjectRetention',
    's3:GetObjectLegalHold',
    's3:BypassGovernanceRetention',
  ],
};

/** The fields of a request with a key of SSE-C. */
export function customerKey(
  fill: number,
): Readonly<Record<`SSECustomer${'Algorithm' | 'Key' | 'KeyMD5'}`, string>> {
  const key = Buffer.alloc(32, fill);
  return {
    SSECustomerAlgorithm: 'AES256',
    SSECustomerKey: key.toString('base64'),
    SSECustomerKeyMD5: createHash('md5').update(key).digest('base64'),
  };
}

export interface StoredVersion {
  readonly head: VersionHead;
  readonly body: VersionBody | null;
}

/** A region with a versioned bucket, behind a whole gateway over the reference models. */
export class Region {
  readonly gateway: ClusterGateway;
  readonly s3: S3Client;

  private constructor(gateway: ClusterGateway) {
    this.gateway = gateway;
    this.s3 = gateway.s3();
    // SSE-C needs HTTPS, which a proxy in front of the gateway would end.
    this.s3.middlewareStack.add(
      (next) => (args) => {
        (args.request as { headers: Record<string, string> }).headers['x-forwarded-proto'] =
          'https';
        return next(args);
      },
      { step: 'build' },
    );
  }

  static async start(): Promise<Region> {
    const region = new Region(await ClusterGateway.start({ trustedProxies: ['127.0.0.1/32'] }));
    await region.s3.send(new CreateBucketCommand({ Bucket: BUCKET }));
    await region.setVersioning('Enabled');
    return region;
  }

  async setVersioning(Status: 'Enabled' | 'Suspended'): Promise<void> {
    const VersioningConfiguration = { Status };
    await this.s3.send(new PutBucketVersioningCommand({ Bucket: BUCKET, VersioningConfiguration }));
  }

  async useAcls(): Promise<void> {
    const OwnershipControls = { Rules: [{ ObjectOwnership: 'ObjectWriter' as const }] };
    await this.s3.send(
      new PutBucketOwnershipControlsCommand({ Bucket: BUCKET, OwnershipControls }),
    );
  }

  /** Creates the replication user, and returns what another region needs to send copies. */
  async target(kind: 'azimuth' | 's3', policy = allow(ACTIONS[kind])): Promise<DestinationAddress> {
    const iam = this.gateway.iam();
    const UserName = SENDER;
    await iam.send(new CreateUserCommand({ UserName, Path: '/replication/' }));
    await this.permit(policy);
    const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName }));
    const { AccessKeyId = '', SecretAccessKey = '' } = required(AccessKey, 'access key');
    const endpoint = this.gateway.url;
    const account = { accessKey: AccessKeyId, sealedSecretKey: '' };
    const target = { endpoint, region: CLUSTER_REGION, kind, ...account };
    return { bucket: BUCKET, target, secretKey: SecretAccessKey, region: 'one' };
  }

  /** Replaces the policy of the replication user. */
  async permit(PolicyDocument: string): Promise<void> {
    const policy = { UserName: SENDER, PolicyName: 'replicate', PolicyDocument };
    await this.gateway.iam().send(new PutUserPolicyCommand(policy));
  }

  /** Uploads two parts, whose numbers are not 1 and 2. */
  async putInParts(Key: string, ChecksumAlgorithm?: ChecksumAlgorithm): Promise<StoredVersion> {
    const at = { Bucket: BUCKET, Key };
    const algorithm = ChecksumAlgorithm === undefined ? {} : { ChecksumAlgorithm };
    const { UploadId } = await this.s3.send(
      new CreateMultipartUploadCommand({ ...at, ...algorithm, Metadata: { colour: 'blue' } }),
    );
    const Parts = [];
    for (const [PartNumber, Body] of [
      [3, Buffer.alloc(5 * 1024 ** 2, 'first')],
      [8, Buffer.from('last')],
    ] as const) {
      const part = { ...at, ...algorithm, UploadId, PartNumber, Body };
      Parts.push({ PartNumber, ...(await this.s3.send(new UploadPartCommand(part))) });
    }
    const MultipartUpload = { Parts };
    await this.s3.send(new CompleteMultipartUploadCommand({ ...at, UploadId, MultipartUpload }));
    return this.version(Key);
  }

  /** The version with this id; null when there is none. Without an id, the current version. */
  async find(key: string, versionId: string | null = null): Promise<StoredVersion | null> {
    const { metadata } = this.gateway;
    const { bucketId } = required(await metadata.view.bucket(BUCKET), 'bucket');
    const { indexGroups } = metadata.view.map().settings;
    const group = indexGroupOfKey({ bucketId, key }, indexGroups);
    const args = { bucketId, key, versionId, withBody: true };
    return metadata.queryIndex(group, 'GetVersion', args);
  }

  async version(key: string, versionId: string | null = null): Promise<StoredVersion> {
    return required(await this.find(key, versionId), 'version');
  }

  /** Opens a version's content as a replication worker does. */
  async openContent(
    { head, body }: StoredVersion,
    kmsKeyId?: string,
    mayDecrypt = true,
  ): Promise<VersionContent> {
    const { metadata, dataPath } = this.gateway;
    const bucket = required(await metadata.view.bucket(BUCKET), 'bucket');
    const sources = {
      dataPath,
      keys: this.gateway.keys(),
      mayDecrypt: () => Promise.resolve(mayDecrypt),
      bandwidth: { take: () => Promise.resolve() },
    };
    return openContent({ bucket, head, body: required(body, 'body'), kmsKeyId }, sources);
  }

  contentOf(version: StoredVersion): VersionContent {
    return {
      parts: required(version.body, 'body').parts,
      read: (from, to) => ({
        readInto: async (sink) => {
          // The model of the data path has tiny chunks, which would take long to send.
          await sink(await this.bytesOf(version, { from, to }));
        },
      }),
    };
  }

  async bytesOf(
    { head, body }: StoredVersion,
    range = { from: 0, to: head.sizeBytes },
  ): Promise<Buffer> {
    const chunks: Buffer[] = [];
    const { dataPath, metadata } = this.gateway;
    const object = {
      bucket: required(await metadata.view.bucket(BUCKET), 'bucket'),
      key: head.key,
    };
    const dataKey = await this.gateway.keys().open(object, required(head.encryption, 'encryption'));
    await dataKey.over(dataPath).read(required(body, 'body'), range, (chunk) => {
      chunks.push(Buffer.from(chunk));
      return undefined;
    });
    return Buffer.concat(chunks);
  }

  close(): Promise<void> {
    return this.gateway.close();
  }
}

/** Compares everything that a copy has with its source. */
export async function expectCopy(
  [one, two]: readonly [Region, Region],
  { head, body }: StoredVersion,
): Promise<void> {
  const copied = await two.version(head.key, head.versionId);
  const { versionId, sequence, lastModifiedMs } = head;
  const receivedMs = expect.any(Number) as number;
  const replica = { region: 'one', versionId, sequence, lastModifiedMs, receivedMs };
  // Each region has its own keys and uploads.
  const encryption = head.encryption && expect.objectContaining({ mode: head.encryption.mode });
  expect(copied.head).toEqual({ ...head, replica, encryption, uploadId: undefined });
  if (body === null) return;
  // Without a version checksum, the part checksums are not exposed.
  const unseen = head.checksum === null ? { checksum: null } : {};
  const parts = body.parts?.map((part) => ({ ...part, ...unseen })) ?? null;
  expect(copied.body?.parts).toEqual(parts);
  const [bytes, original] = [await two.bytesOf(copied), await one.bytesOf({ head, body })];
  expect(bytes.equals(original)).toBe(true);
}
