import { changeConfiguration } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import { bucketConfiguration, S3Error, xmlResponse } from '@azimuth/s3-protocol';
import type {
  BucketConfigurationName,
  BucketConfigurations,
  S3ErrorCode,
} from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import { readDocument } from '../request-document';
import type { Integrity } from '../request-document';

export const CONFIGURATION_BYTES_MAX = 64 * 1024;

/** Describes how to read a singleton bucket configuration, such as CORS. */
interface Configuration<Name extends BucketConfigurationName, Value = BucketConfigurations[Name]> {
  /** The S3 operation name without its verb, such as `BucketCors`. */
  readonly name: string;
  readonly configuration: Name;
  readonly render: (value: Value) => string;
  /** What GET returns when the configuration is not set: an error code or a default document. */
  readonly absent: S3ErrorCode | ((bucket: BucketRecord, context: OperationContext) => string);
  /** Renders the part of the configuration that is returned in response headers. */
  readonly headersOf?: (value: Value) => Record<string, string>;
}

/** The common arguments of a configuration's `parse`, `authorize` and `onStored` hooks. */
type Change = [bucket: BucketRecord, request: S3Request, context: OperationContext];

interface Changeable<Name extends BucketConfigurationName, Value = BucketConfigurations[Name]>
  extends Configuration<Name, Value>, Pick<Operation, 'documentBytesMax' | 'limitation'> {
  readonly integrity?: 'required';
  /** Parses the document. Throws the error for the client when it is not acceptable. */
  readonly parse: (document: Buffer, ...change: Change) => Value | null;
  /** Checks permissions that depend on the parsed configuration. */
  readonly authorize?: (value: Value | null, ...change: Change) => Promise<void>;
  /** Runs after a PUT has stored its value. It gets the bucket as it was before. */
  readonly onStored?: (...change: Change) => Promise<void>;
  /** The status of a successful PUT; default 200. */
  readonly statusFor?: (request: S3Request) => 200 | 204;
  readonly hasDelete?: true;
}

/** Builds the GET, PUT and optional DELETE operations for a bucket configuration. */
export function configurationOperations<Name extends BucketConfigurationName>(
  spec: Changeable<Name>,
): readonly Operation[] {
  const removal = spec.hasDelete === true ? [deleteOperation(spec.name, spec.configuration)] : [];
  return [getOperation(spec), putOperation(spec), ...removal];
}

export function getOperation<Name extends BucketConfigurationName>(
  spec: Configuration<Name>,
): Operation {
  const { name, configuration, render, absent, headersOf } = spec;
  return {
    name: `Get${name}`,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const value = bucketConfiguration(bucket, configuration);
      if (value !== null) return xmlResponse(render(value), headersOf?.(value));
      if (typeof absent === 'function') return xmlResponse(absent(bucket, context));
      throw new S3Error(absent, { BucketName: bucket.name });
    },
  };
}

function putOperation<Name extends BucketConfigurationName>(spec: Changeable<Name>): Operation {
  const { name, configuration, limitation, documentBytesMax = CONFIGURATION_BYTES_MAX } = spec;
  return {
    name: `Put${name}`,
    documentBytesMax,
    ...(limitation !== undefined && { limitation }),
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const document = await readConfiguration(request, documentBytesMax, spec.integrity);
      const value = spec.parse(document, bucket, request, context);
      await spec.authorize?.(value, bucket, request, context);
      await changeConfiguration(bucket, configuration, value, context);
      await spec.onStored?.(bucket, request, context);
      const headers = value === null ? undefined : spec.headersOf?.(value);
      return { status: spec.statusFor?.(request) ?? 200, headers: headers ?? {} };
    },
  };
}

/** Builds the idempotent DELETE operation for a bucket configuration. */
export function deleteOperation(name: string, configuration: BucketConfigurationName): Operation {
  return {
    name: `Delete${name}`,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      await changeConfiguration(bucket, configuration, null, context);
      return { status: 204 };
    },
  };
}

/** Like `readDocument`, but throws S3Error MissingRequestBodyError for an empty body. */
export async function readConfiguration(
  request: S3Request,
  bytesMax = CONFIGURATION_BYTES_MAX,
  integrity?: Integrity,
): Promise<Buffer> {
  const document = await readDocument(request, bytesMax, integrity);
  if (document.byteLength === 0) throw new S3Error('MissingRequestBodyError');
  return document;
}
