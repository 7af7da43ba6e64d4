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
 * Lets the roles of a process share one long poll of the root Raft group. The gateway sends it,
 * because its polls also tell the leader which changes it has applied. Another role reuses the
 * response when its own request would be the same, and otherwise polls for itself.
 */
export class SharedWatch {
  #open: OpenPoll | null = null;

  /** Sends the gateway's long poll, and offers its response to the other roles. */
  async lead(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = { request, sentMs: clock.monotonicMs(), response: send(request) };
    // Do not share a poll with `waitMs` 0: it means that the gateway is stale and may be cut off.
    if (request.waitMs > 0 && request.withIdentities) this.#open = poll;
    try {
      return await poll.response;
    } finally {
      if (this.#open === poll) this.#open = null;
    }
  }

  /** Joins the gateway's poll if it matches. Otherwise, or if it fails, polls separately. */
  async follow(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = this.#open;
    if (poll?.request.since !== request.since || poll.request.waitMs > request.waitMs)
      return send(request);
    const lateMs = clock.monotonicMs() - poll.sentMs;
    const response = await poll.response.catch(() => null);
    if (response === null) return send({ ...request, waitMs: 0 });
    // The shared poll began `lateMs` before this request, so deduct that, even below zero.
    const result = { ...response, waitedMs: (response.waitedMs ?? 0) - lateMs };
    if (request.withIdentities || result.kind === 'unchanged') return result;
    const map = { ...result.map, identities: [], removedIdentities: [] };
    return { ...result, map } as WatchResult;
  }
}
