import { hash } from 'node:crypto';

import { assert, required } from '@azimuth/common';
import type { Logger, Network, OnClose } from '@azimuth/common';
import { Importer, ReadThrough } from '@azimuth/jobs';
import type { Configure } from '@azimuth/jobs';
import { parseRequestHead } from '@azimuth/s3-protocol';

import type { ErrorBoundary } from './http/error-boundary';
import { limitedWarnings } from './http/limited-warnings';
import type { OperationContext } from './s3/operation';
import { isRefused, OPERATIONS } from './s3/operations';
import { NO_BODY } from './s3/request';

/**
 * Starts the job that imports buckets from another S3 store. Returns a context that reads objects
 * from that store if they are not copied yet.
 */
export function startImport(
  context: OperationContext,
  { nodeId }: { readonly nodeId: string },
  {
    network,
    logger,
    boundary,
  }: { readonly network: Network; readonly logger: Logger; readonly boundary: ErrorBoundary },
  onClose: OnClose,
): OperationContext {
  const importContext = { ...context, network };
  const importer = new Importer(importContext, {
    nodeId,
    logger: limitedWarnings(logger, context.clock),
    configure: configureThrough(context),
    onBug: (error) => boundary.report('background', error),
  });
  const importSource = new ReadThrough(importContext);
  onClose(() => importer.close());
  onClose(() => importSource.close());
  return { ...context, importSource };
}

/** Applies imported bucket configurations through the S3 handlers, to reuse their validation. */
function configureThrough(context: OperationContext): Configure {
  return (name, { bucket, document, caller }) => {
    const operation = required(OPERATIONS.get(name), name);
    assert(!isRefused(operation), 'an import uses only operations that exist');
    const bytes = Buffer.from(document);
    const rawHeaders = ['host', 'import', 'content-md5', hash('md5', bytes, 'base64')];
    const request = {
      ...parseRequestHead({ method: 'PUT', url: `/${bucket.name}`, rawHeaders }, []),
      ...caller,
      ...{ requestId: '', sourceIp: '', isSecure: true, bucketUrl: '', notes: {} },
      bucketRecord: bucket,
      authenticateForm: () => caller,
      body: { ...NO_BODY, sizeBytes: bytes.length, source: { readInto } },
    };
    async function readInto(sink: (chunk: Uint8Array) => unknown): Promise<void> {
      await sink(bytes);
    }
    return operation.handle(request, context);
  };
}
