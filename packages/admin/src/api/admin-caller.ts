import type { CallOptions, InputOf, OperationName, ResultOf, StepOf } from '../operations';

/** A connection to the admin API of one region, over any transport. It never repeats a call. */
export interface AdminCaller {
  /** True when the connection was lost, so that all further calls fail. */
  readonly isBroken?: () => boolean;
  /** @throws StoreError of the operation; UNAVAILABLE or TIMEOUT when its outcome is unknown */
  call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    options?: Pick<CallOptions<StepOf<Name>>, 'onProgress' | 'callerStore'>,
  ): Promise<ResultOf<Name>>;
  /** Cancels the calls in progress. What they have committed stays. */
  close(): Promise<void> | void;
}
