import type { RequestFacts } from '../../access/authorize';
import type { Principal } from '../../access/principals/principal';
import type { Children } from './query-document';
import type { QueryParameters } from './query-parameters';

/** An authenticated call of IAM or STS. */
export interface QueryCall {
  readonly parameters: QueryParameters;
  /** Anonymous only in the `unsignedActions` of the service. */
  readonly caller: Principal;
  readonly facts: RequestFacts;
  readonly signal: AbortSignal;
}

/** A service of the query protocol behind the endpoint of S3. */
export interface QueryService {
  /** The name in the credential scope of a signature, such as `iam`. */
  readonly name: string;
  /** `2010-05-08` */
  readonly version: string;
  readonly namespace: string;
  /** Actions that are not signed, because a token in them identifies the caller. */
  readonly unsignedActions: readonly string[];
  /**
   * Undefined for an unknown action. A handler returns the children of the result element, or null
   * when there is no result. It throws QueryError, S3Error or StoreError.
   */
  handlerOf(action: string): ((call: QueryCall) => Promise<Children | null>) | undefined;
}
