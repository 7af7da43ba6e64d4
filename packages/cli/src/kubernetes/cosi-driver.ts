import { rmSync } from 'node:fs';
import { promisify } from 'node:util';

import { hasCode, systemNetwork } from '@azimuth/common';
import type { Clock, Service } from '@azimuth/common';
import { loadDefinition } from '@azimuth/rpc';
import { Provisioner } from '@azimuth/s3-protocol';
import type { S3Endpoint } from '@azimuth/s3-protocol';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import type { handleUnaryCall, ServiceDefinition } from '@grpc/grpc-js';
import * as z from 'zod';

/** Name prefix of the IAM users that the COSI driver manages. It touches no others. */
const USER_PREFIX = 'cosi-';
const READ_ACTIONS = [
  's3:GetObject*',
  's3:ListBucket*',
  's3:ListMultipartUploadParts',
  's3:GetBucketLocation',
  's3:GetBucketVersioning',
];
/** Actions for a COSI user with write access. No policies or ACLs: they could outlive the user. */
const WRITE_ACTIONS = [
  's3:PutObject',
  's3:PutObject*Tagging',
  's3:PutObjectRetention',
  's3:DeleteObject*',
  's3:AbortMultipartUpload',
  's3:RestoreObject',
];

const bucketName = z.string().regex(/^[a-z0-9][a-z0-9.-]{2,62}$/);
const flag = z.stringbool().default(false);
const newBucket = z.object({
  name: bucketName,
  parameters: z.strictObject({ versioning: flag, objectLock: flag }),
});
const newAccess = z.object({
  bucketId: bucketName,
  name: z.string().min(1),
  authenticationType: z.literal('Key'),
  parameters: z.strictObject({ readOnly: flag }),
});

export interface CosiOptions {
  /** The `driverName` of the BucketClasses that this driver serves. */
  readonly name: string;
  /** Path of the Unix socket that the sidecar calls. */
  readonly socket: string;
  /** The address that applications use, with credentials that may create buckets and users. */
  readonly endpoint: S3Endpoint;
  readonly clock: Clock;
}

/**
 * Serves the Container Object Storage Interface v1alpha1. A BucketClaim becomes a bucket. A
 * BucketAccess becomes an IAM user who can use only that bucket.
 */
export async function startCosiDriver(options: CosiOptions): Promise<Service> {
  const { url: endpoint, region } = options.endpoint;
  const store = new Provisioner(options.endpoint, { network: systemNetwork, clock: options.clock });
  const services = loadDefinition('cosi/v1alpha1/cosi.proto');
  const server = new Server();
  server.addService(services['cosi.v1alpha1.Identity'] as ServiceDefinition, {
    DriverGetInfo: method(z.unknown(), () => Promise.resolve({ name: options.name })),
  });
  server.addService(services['cosi.v1alpha1.Provisioner'] as ServiceDefinition, {
    DriverCreateBucket: method(newBucket, async ({ name, parameters }) => {
      await store.createBucket(name, {
        isVersioned: parameters.versioning,
        hasObjectLock: parameters.objectLock,
      });
      return { bucketId: name, bucketInfo: { s3: { region, signatureVersion: 'S3V4' } } };
    }),
    DriverDeleteBucket: method(z.object({ bucketId: bucketName }), ({ bucketId }) =>
      store.deleteBucket(bucketId),
    ),
    DriverGrantBucketAccess: method(newAccess, async ({ bucketId, name, parameters }) => {
      const accountId = USER_PREFIX + name;
      const actions = parameters.readOnly ? READ_ACTIONS : [...READ_ACTIONS, ...WRITE_ACTIONS];
      const key = await store.createUser({
        name: accountId,
        path: '/cosi/',
        bucket: bucketId,
        actions,
      });
      const secrets = {
        endpoint,
        region,
        accessKeyID: key.accessKey,
        accessSecretKey: key.secretKey,
      };
      return { accountId, credentials: { s3: { secrets } } };
    }),
    DriverRevokeBucketAccess: method(
      z.object({ accountId: z.string().startsWith(USER_PREFIX) }),
      ({ accountId }) => store.deleteUser(accountId),
    ),
  });
  // A killed container leaves its socket behind.
  rmSync(options.socket, { force: true });
  await promisify(server.bindAsync.bind(server))(
    `unix:${options.socket}`,
    ServerCredentials.createInsecure(),
  );
  return {
    async close() {
      await promisify(server.tryShutdown.bind(server))();
      store.close();
    },
  };
}

function method<Request>(
  schema: z.ZodType<Request>,
  run: (request: Request) => Promise<unknown>,
): handleUnaryCall<unknown, unknown> {
  return (call, done) => {
    const request = schema.safeParse(call.request);
    if (!request.success) {
      done({ code: status.INVALID_ARGUMENT, details: z.prettifyError(request.error) });
      return;
    }
    run(request.data).then(
      (response) => done(null, response ?? {}),
      (error: unknown) => {
        const code = hasCode(error, 'INVALID_ARGUMENT')
          ? status.FAILED_PRECONDITION
          : status.UNAVAILABLE;
        done({ code, details: String(error) });
      },
    );
  };
}
