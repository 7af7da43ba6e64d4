import type { Clock } from '@azimuth/common';
import type { SessionRequest, WatchResult } from '@azimuth/records';

export type WatchRequest = Omit<Extract<SessionRequest, { kind: 'watch' }>, 'kind'>;

/** Sends a watch to the root leader. */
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

  /** Sends the gateway's long poll. Other services in this process can reuse the response. */
  async lead(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = { request, sentMs: clock.monotonicMs(), response: send(request) };
    // A gateway polls with `waitMs` 0 when its view is stale. It may then be partitioned from the
    // leader, so other roles must not wait on that poll.
    if (request.waitMs > 0 && request.withIdentities) this.#open = poll;
    try {
      return await poll.response;
    } finally {
      if (this.#open === poll) this.#open = null;
    }
  }

  /** Shares the gateway's open long poll for the same map version, or else sends its own. */
  async follow(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = this.#open;
    if (poll?.request.since !== request.since || poll.request.waitMs > request.waitMs)
      return send(request);
    const lateMs = clock.monotonicMs() - poll.sentMs;
    const response = await poll.response.catch(() => null);
    if (response === null) return send({ ...request, waitMs: 0 });
    // The caller adds `waitedMs` to its own send time to date the result. The shared poll was sent
    // `lateMs` earlier, so deduct that. A negative value means that the result predates this call.
    const result = { ...response, waitedMs: (response.waitedMs ?? 0) - lateMs };
    if (request.withIdentities || result.kind === 'unchanged') return result;
    const map = { ...result.map, identities: [], removedIdentities: [] };
    return { ...result, map } as WatchResult;
  }
}
