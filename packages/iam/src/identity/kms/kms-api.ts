import { lockEndOfKey, requireRecentView } from '@azimuth/cluster-client';
import type { ClusterView, Kms, MetadataClient } from '@azimuth/cluster-client';
import { isBug, StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { parseStrictJson } from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

import { accessOf } from '../../access/authorize';
import type { Authorizer } from '../../access/authorize';
import { principalIds } from '../../access/policy/bound-principals';
import type { Authenticator } from '../../access/signatures/authenticate';
import { readForm } from '../query/query-api';
import type { QueryRequest } from '../query/query-api';
import { QueryError, toQueryError } from '../query/query-error';
import { ALIAS_ACTIONS } from './alias-actions';
import { CIPHER_ACTIONS } from './cipher-actions';
import { KEY_ACTIONS } from './key-actions';
import { KmsError } from './kms-action';
import { KEY_POLICY_ACTIONS } from './policy-actions';

const TARGET_PREFIX = 'TrentService.';
const ACTIONS = new Map(
  Object.entries({ ...KEY_ACTIONS, ...KEY_POLICY_ACTIONS, ...ALIAS_ACTIONS, ...CIPHER_ACTIONS }),
);

/** The names of errors in the KMS API, by the codes of StoreError and QueryError. */
const ERROR_TYPES: ReadonlyMap<string, string> = new Map([
  ['KMS_KEY_NOT_FOUND', 'NotFound'],
  ['KMS_KEY_DISABLED', 'Disabled'],
  ['KMS_KEY_PENDING_DELETION', 'KMSInvalidState'],
  ['DECRYPTION_FAILED', 'InvalidCiphertext'],
  ['InvalidClientTokenId', 'UnrecognizedClient'],
  ['SignatureDoesNotMatch', 'InvalidSignature'],
  ['ValidationError', 'Validation'],
  ['ServiceFailure', 'KMSInternal'],
  ['ServiceUnavailable', 'DependencyTimeout'],
  ['Throttling', 'DependencyTimeout'],
]);

interface KmsApiOptions {
  readonly authenticator: Authenticator;
  readonly authorizer: Authorizer;
  readonly kms: Kms;
  readonly metadata: Pick<MetadataClient, 'queryIndex' | 'queryRoot'>;
  readonly view: Pick<ClusterView, 'identities' | 'ageMs' | 'map' | 'waitForChange'>;
  readonly operatorAccountId: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export function isKmsRequest({ head }: QueryRequest): boolean {
  return (
    head.method === 'POST' && head.headers.get('x-amz-target')?.startsWith(TARGET_PREFIX) === true
  );
}

/**
 * Serves the AWS KMS JSON protocol for the keyring. Errors become HTTP responses.
 *
 * @see https://docs.aws.amazon.com/kms/latest/APIReference/API_Operations.html
 */
export async function serveKms(request: QueryRequest, options: KmsApiOptions): Promise<S3Response> {
  const { requestId } = request;
  const response = (status: number, output: object): S3Response => ({
    status,
    headers: { 'x-amzn-requestid': requestId },
    body: { kind: 'text', contentType: 'application/x-amz-json-1.1', text: JSON.stringify(output) },
  });
  try {
    return response(200, await run(request, options));
  } catch (error) {
    const { status, type, message } = refusalOf(error);
    if (isBug(error)) request.notes.internalError = error;
    else if (status >= 500) options.logger.warn({ requestId, error }, 'request failed');
    request.notes.errorCode = `${type}Exception`;
    return response(status, { __type: request.notes.errorCode, message });
  }
}

async function run(
  request: QueryRequest,
  { authenticator, authorizer, kms, metadata, view, operatorAccountId, clock }: KmsApiOptions,
): Promise<object> {
  const { head, facts, notes } = request;
  const { bytes, sha256Hex } = await readForm(request);
  const action = (head.headers.get('x-amz-target') ?? '').slice(TARGET_PREFIX.length);
  const handler = ACTIONS.get(action);
  if (handler === undefined)
    throw new KmsError('UnsupportedOperation', `This server does not implement ${action}.`);
  request.onAction(action);
  notes.service = 'kms';
  const principal = authenticator.authenticateQuery(head, sha256Hex, 'kms', facts.nowMs);
  if (principal === null) throw new QueryError('MissingAuthenticationToken');
  await request.onCaller(principal);
  // Fail if our metadata cache is stale: it might not show that a KMS key was disabled.
  requireRecentView(view);
  return handler(parseStrictJson(bytes), {
    action,
    principal,
    access: accessOf(authorizer, principal, facts, clock),
    kms,
    lockEndOf: (keyArn) => lockEndOfKey({ metadata, view }, keyArn),
    // The curator renews its lease every two seconds, so its expiry is close to cluster time.
    clusterTimeMs: async () =>
      (await metadata.queryRoot('GetLease', { name: 'curator' }))?.expiresMs ?? 0,
    ids: principalIds(view.identities()),
    isOperator: principal.accountId === operatorAccountId,
    nowMs: facts.nowMs,
    onKey(keyId) {
      notes.parameters = {
        sourceKeyId: action === 'ReEncrypt' ? notes.parameters?.['keyId'] : undefined,
        keyId,
      };
    },
  });
}

function refusalOf(error: unknown): Pick<KmsError, 'type' | 'message'> & { status: number } {
  if (error instanceof KmsError) return { status: 400, type: error.type, message: error.message };
  if (error instanceof StoreError) {
    const type = ERROR_TYPES.get(error.code);
    if (type !== undefined) return { status: 400, type, message: error.reason };
  }
  const { status, code, message } = toQueryError(error);
  const type = ERROR_TYPES.get(code) ?? code;
  return status < 500
    ? { status: 400, type, message }
    : { status, type, message: 'The key service is not available. Try again.' };
}
