import { bucketConfiguration } from '@azimuth/bucket-rules';
import type { BucketConfigurationName, BucketConfigurations } from '@azimuth/bucket-rules';
import { S3Error, xmlResponse } from '@azimuth/messages';
import type { S3ErrorCode } from '@azimuth/messages';
import { changeConfiguration } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';

import { requireBucket } from '../bucket-access';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import { readDocument } from '../request-document';
import type { DocumentOptions } from '../request-document';

/** Size limit of a configuration in a request. */
export const CONFIGURATION_BYTES_MAX = 64 * 1024;

interface Named<Name extends BucketConfigurationName> {
  /** The exact API name. */
  readonly name: string;
  readonly configuration: Name;
  /** The part of the configuration that responses have in headers. */
  readonly headersOf?: (value: BucketConfigurations[Name]) => Record<string, string>;
}

/**
 * A GET of a configuration. `render` gets null only for configurations whose absence is not an
 * error.
 */
export function getOperation<Name extends BucketConfigurationName>(
  spec: Named<Name> & {
    readonly render: (value: BucketConfigurations[Name]) => string;
    readonly absent: S3ErrorCode | (() => string);
  },
): Operation {
  const { name, configuration, render, absent } = spec;
  return {
    name,
    body: 'none',
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const value = bucketConfiguration(bucket, configuration);
      if (value !== null) {
        return { ...xmlResponse(render(value)), headers: spec.headersOf?.(value) ?? {} };
      }
      if (typeof absent === 'function') return xmlResponse(absent());
      throw new S3Error(absent, { BucketName: bucket.name });
    },
  };
}

/** A PUT of a configuration. */
export function putOperation<Name extends BucketConfigurationName>(
  spec: Named<Name> & {
    readonly documentBytesMax?: number;
    readonly integrity: DocumentOptions['integrity'];
    /** The status of a success; default 200. */
    readonly statusFor?: (request: S3Request) => 200 | 204;
    /** Parses the document. Throws the error for the client when the document is not acceptable. */
    readonly parse: (
      document: Buffer,
      bucket: BucketRecord,
      request: S3Request,
      context: OperationContext,
    ) => BucketConfigurations[Name] | null;
    /** Asks for a permission that depends on the parsed value. */
    readonly authorize?: (
      value: BucketConfigurations[Name] | null,
      bucket: BucketRecord,
      request: S3Request,
      context: OperationContext,
    ) => Promise<void>;
  },
): Operation {
  const { name, configuration, integrity, parse, authorize, statusFor } = spec;
  const bytesMax = spec.documentBytesMax ?? CONFIGURATION_BYTES_MAX;
  return {
    name,
    body: 'document',
    documentBytesMax: bytesMax,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const document = await readDocument(request, { bytesMax, integrity });
      if (document.byteLength === 0) throw new S3Error('MissingRequestBodyError');
      const value = parse(document, bucket, request, context);
      await authorize?.(value, bucket, request, context);
      await changeConfiguration(bucket, configuration, value, context);
      const headers = value === null ? undefined : spec.headersOf?.(value);
      return { status: statusFor?.(request) ?? 200, headers: headers ?? {} };
    },
  };
}

/** A DELETE of a configuration. It succeeds also when there is none. */
export function deleteOperation<Name extends BucketConfigurationName>(
  spec: Named<Name>,
): Operation {
  const { name, configuration } = spec;
  return {
    name,
    body: 'none',
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      await changeConfiguration(bucket, configuration, null, context);
      return { status: 204 };
    },
  };
}
