import type { Clock } from '@azimuth/common';
import type { SessionRequest, WatchResult } from '@azimuth/records';

export type WatchRequest = Omit<Extract<SessionRequest, { kind: 'watch' }>, 'kind'>;

/** Long-polls the root Raft group's leader for cluster metadata changes. */
export type SendWatch = (request: WatchRequest) => Promise<WatchResult>;

interface OpenPoll {
  readonly request: WatchRequest;
  readonly sentMs: number;
  readonly response: Promise<WatchResult>;
}

/**
 * Lets the services in a process share one long poll for cluster metadata changes. The gateway
 * sends the poll, because the Raft leader learns from it which changes the gateway has applied.
 * Other services reuse the response if their request would be the same, or else poll on their own.
 */
export class SharedWatch {
  #open: OpenPoll | null = null;

  /** Sends the gateway's long poll for metadata changes. Callers of `follow` share the response. */
  async lead(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = { request, sentMs: clock.monotonicMs(), response: send(request) };
    // Share only long polls that include IAM identities. `waitMs` 0 means that the gateway's cache
    // is stale: it may be cut off from the leader, so others must not wait on its poll.
    if (request.waitMs > 0 && request.withIdentities) this.#open = poll;
    try {
      return await poll.response;
    } finally {
      if (this.#open === poll) this.#open = null;
    }
  }

  /** Waits for a cluster map change, reusing this process's open long poll if it matches. */
  async follow(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = this.#open;
    if (poll?.request.since !== request.since || poll.request.waitMs > request.waitMs)
      return send(request);
    const lateMs = clock.monotonicMs() - poll.sentMs;
    const response = await poll.response.catch(() => null);
    if (response === null) return send({ ...request, waitMs: 0 });
    // The caller takes the result to be current as of its own send time plus `waitedMs`. The shared
    // poll was sent `lateMs` before this call, so deduct that, or the result would seem too fresh.
    const result = { ...response, waitedMs: (response.waitedMs ?? 0) - lateMs };
    if (request.withIdentities || result.kind === 'unchanged') return result;
    const map = { ...result.map, identities: [], removedIdentities: [] };
    return { ...result, map } as WatchResult;
  }
}
