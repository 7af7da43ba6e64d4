import { accountOf, FairSemaphore, offAbort, onAbort, StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

/** Each also holds one of the permits of all requests. */
const LISTENERS_MAX = 256;
const LISTENERS_SHARE_MAX = 1 / 4;

export interface Listener {
  /** Its account has a share of the permits. */
  readonly sender: string;
  /** Of its request. */
  readonly abort: AbortController;
  /** Rejects when the same request would be refused now. */
  readonly requireAccess: () => Promise<void>;
}

/** The answers that never end by themselves. Their number is limited, and so is their right. */
export class Listeners {
  readonly #stop = new AbortController();
  readonly #permits = new FairSemaphore({
    name: 'listeners',
    permits: LISTENERS_MAX,
    share: LISTENERS_SHARE_MAX,
  });

  /** Ends all of them at once, and refuses new ones. */
  close(): void {
    this.#stop.abort(new StoreError('UNAVAILABLE', { reason: 'this gateway is stopping' }));
  }

  /**
   * Returns the answer with a body that checks the access before each chunk. After a refusal or
   * `close`, it ends in the regular way. A client then asks again, and gets the error or another
   * gateway. Any other failure breaks the connection, so that the client knows of it.
   */
  guard(answer: S3Response, listener: Listener): S3Response {
    const { body } = answer;
    if (body?.kind !== 'stream') return answer;
    const write = (sink: ByteSink): Promise<void> => this.#write(body.write, sink, listener);
    return { ...answer, body: { kind: 'stream', write } };
  }

  async #write(
    write: (sink: ByteSink) => Promise<void>,
    sink: ByteSink,
    { sender, abort, requireAccess }: Listener,
  ): Promise<void> {
    const { signal } = this.#stop;
    signal.throwIfAborted();
    const release = this.#permits.acquireOrThrow(accountOf(sender));
    const client = { hasAll: false };
    const checked: ByteSink = async (chunk) => {
      await requireAccess();
      abort.signal.throwIfAborted();
      client.hasAll = false;
      await sink(chunk);
      client.hasAll = true;
    };
    let stop = (): void => undefined;
    try {
      // A stop waits neither for the client nor for the metadata.
      await new Promise<void>((resolve, reject) => {
        stop = () => {
          abort.abort(signal.reason);
          reject(signal.reason as Error);
        };
        onAbort(signal, stop);
        write(checked).then(resolve, reject);
      });
    } catch (error) {
      const isRegular = error instanceof S3Error || error === signal.reason;
      if (!isRegular || !client.hasAll) throw error;
    } finally {
      offAbort(signal, stop);
      release();
    }
  }
}
