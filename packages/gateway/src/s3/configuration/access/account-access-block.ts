import { hasCode } from '@azimuth/common';
import type { Account } from '@azimuth/iam';
import type { AccountRecord } from '@azimuth/records';
import { controlDocument, invalidArgument, S3Error, xmlResponse } from '@azimuth/s3-protocol';
import type { PublicAccessBlock } from '@azimuth/s3-protocol';

import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { CONFIGURATION_BYTES_MAX, readConfiguration } from '../configuration-operation';
import {
  parsePublicAccessBlock,
  PUBLIC_ACCESS_BLOCK_ELEMENT,
  publicAccessBlockElements,
} from './public-access-block';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_GetPublicAccessBlock.html */
const getAccountPublicAccessBlock: Operation = {
  name: 'GetAccountPublicAccessBlock',

  // eslint-disable-next-line @typescript-eslint/require-await -- what it throws must reject
  async handle(request, context) {
    const { accountId, publicAccessBlock } = requireAccount(request, context);
    if (publicAccessBlock === null) {
      throw new S3Error('NoSuchPublicAccessBlockConfiguration', { AccountId: accountId });
    }
    const block = JSON.parse(publicAccessBlock) as PublicAccessBlock;
    const elements = publicAccessBlockElements(block);
    return xmlResponse(controlDocument(PUBLIC_ACCESS_BLOCK_ELEMENT, elements));
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_PutPublicAccessBlock.html */
const putAccountPublicAccessBlock: Operation = {
  name: 'PutAccountPublicAccessBlock',
  documentBytesMax: CONFIGURATION_BYTES_MAX,

  async handle(request, context) {
    const account = requireAccount(request, context);
    const document = await readConfiguration(request);
    await changeAccountBlock(account, parsePublicAccessBlock(document), request, context);
    return { status: 200 };
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_DeletePublicAccessBlock.html */
const deleteAccountPublicAccessBlock: Operation = {
  name: 'DeleteAccountPublicAccessBlock',

  async handle(request, context) {
    await changeAccountBlock(requireAccount(request, context), null, request, context);
    return { status: 204 };
  },
};

/**
 * The account that a request of S3 Control names. It must be the caller's own account.
 *
 * @throws S3Error InvalidArgument, AccessDenied.
 */
function requireAccount({ headers, principal }: S3Request, context: OperationContext): Account {
  const name = 'x-amz-account-id';
  const accountId = headers.get(name) ?? '';
  if (!/^\d{12}$/.test(accountId)) throw invalidArgument('Invalid account id', name, accountId);
  const account = context.accounts.byAccountId(accountId);
  if (account === null || accountId !== principal.accountId) throw new S3Error('AccessDenied');
  return account;
}

/** P-5: sets the public access block for all buckets of an account; null removes it. */
async function changeAccountBlock(
  account: Account,
  block: PublicAccessBlock | null,
  { signal }: S3Request,
  context: OperationContext,
): Promise<void> {
  const { accountId, canonicalId, displayName, email } = account;
  const { committer, clock } = context;
  const publicAccessBlock = block === null ? null : JSON.stringify(block);
  try {
    await committer.commit(
      (snapshot) => {
        // The account that owns the cluster has no record until something is stored in it.
        const record: AccountRecord = snapshot.get('account', accountId) ?? {
          accountId,
          canonicalId,
          displayName,
          email,
          createdMs: clock.wallMs(),
          isDeclared: false,
          publicAccessBlock: null,
        };
        if (record.publicAccessBlock === publicAccessBlock) return { changes: [] };
        const changed = { ...record, publicAccessBlock };
        return { changes: [{ kind: 'account', name: accountId, record: changed }] };
      },
      signal,
      accountId,
    );
  } catch (error) {
    if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
    throw new S3Error('OperationAborted', {}, { cause: error });
  }
}

export const ACCOUNT_ACCESS_BLOCK_OPERATIONS: readonly Operation[] = [
  getAccountPublicAccessBlock,
  putAccountPublicAccessBlock,
  deleteAccountPublicAccessBlock,
];
