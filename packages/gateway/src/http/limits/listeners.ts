import { accountOf, FairSemaphore, offAbort, onAbort, StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

/** Limit on concurrent event streams. Each also holds an in-flight request permit. */
const LISTENERS_MAX = 256;
const LISTENERS_SHARE_MAX = 1 / 4;

export interface Listener {
  /** The client identity whose account this event stream counts against. */
  readonly sender: string;
  readonly abort: AbortController;
  /** Re-authorizes the request that opened this event stream. Rejects if it is now denied. */
  readonly requireAccess: () => Promise<void>;
}

/** Caps the open ListenBucketNotification streams, and ends those whose client loses access. */
export class Listeners {
  readonly #stop = new AbortController();
  readonly #permits = new FairSemaphore({
    name: 'listeners',
    permits: LISTENERS_MAX,
    share: LISTENERS_SHARE_MAX,
  });

  /** Ends all event streams immediately, and rejects new ones. */
  close(): void {
    this.#stop.abort(new StoreError('UNAVAILABLE', { reason: 'this gateway is stopping' }));
  }

  /**
   * Wraps a streaming response to recheck access before each chunk. If access is denied or this
   * gateway stops, the stream ends cleanly. The client then reconnects, and is refused or reaches
   * another gateway. Any other failure breaks the connection, so that the client notices.
   */
  guard(response: S3Response, listener: Listener): S3Response {
    const { body } = response;
    if (body?.kind !== 'stream') return response;
    const write = (sink: ByteSink): Promise<void> => this.#write(body.write, sink, listener);
    return { ...response, body: { kind: 'stream', write } };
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
      // Stop at once on shutdown, even if `write` is blocked on the client or a metadata query.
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
