import type { RequestFacts } from '../../access/authorize';
import type { Principal } from '../../access/principals/principal';
import type { Children } from './query-document';
import type { QueryParameters } from './query-parameters';

/** An authenticated call of IAM or STS. */
export interface QueryCall {
  readonly parameters: QueryParameters;
  /** The caller. It is anonymous only for the service's `unsignedActions`. */
  readonly caller: Principal;
  readonly facts: RequestFacts;
  readonly signal: AbortSignal;
}

/** An AWS Query API service, such as IAM or STS, that is served on the S3 endpoint. */
export interface QueryService {
  /** The name in the credential scope of a signature, such as `iam`. */
  readonly name: string;
  /** The API version, such as `2010-05-08`. */
  readonly version: string;
  readonly namespace: string;
  /** Actions that are not signed, because a token in them identifies the caller. */
  readonly unsignedActions: readonly string[];
  /**
   * Returns an action's handler, or undefined. A handler returns the result element's children, or
   * null without a result. It throws QueryError, S3Error or StoreError.
   */
  handlerOf(action: string): ((call: QueryCall) => Promise<Children | null>) | undefined;
}
