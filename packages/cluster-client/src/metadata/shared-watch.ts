import type { Clock } from '@azimuth/common';
import type { SessionRequest, WatchResult } from '@azimuth/records';

export type WatchRequest = Omit<Extract<SessionRequest, { kind: 'watch' }>, 'kind'>;

/** Sends a watch to the root leader. */
export type SendWatch = (request: WatchRequest) => Promise<WatchResult>;

interface OpenPoll {
  readonly request: WatchRequest;
  readonly sentMs: number;
  readonly answer: Promise<WatchResult>;
}

/**
 * Lets the roles of a process share one long poll of `root`. The gateway sends it, because the
 * leader learns from the gateways' polls which changes are in force. Another role takes the answer
 * when it would have asked the same, and else asks for itself.
 */
export class SharedWatch {
  #open: OpenPoll | null = null;

  /** For the gateway. */
  async lead(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = { request, sentMs: clock.monotonicMs(), answer: send(request) };
    // A gateway that does not wait may be cut off, and must not hold the others back.
    if (request.waitMs > 0 && request.withIdentities) this.#open = poll;
    try {
      return await poll.answer;
    } finally {
      if (this.#open === poll) this.#open = null;
    }
  }

  /** For the other roles. A failure of the gateway's poll is not theirs. */
  async follow(request: WatchRequest, send: SendWatch, clock: Clock): Promise<WatchResult> {
    const poll = this.#open;
    if (poll?.request.since !== request.since || poll.request.waitMs > request.waitMs)
      return send(request);
    const lateMs = clock.monotonicMs() - poll.sentMs;
    const answer = await poll.answer.catch(() => null);
    if (answer === null) return send({ ...request, waitMs: 0 });
    // The caller counts the wait from its own question, so it may be negative.
    const result = { ...answer, waitedMs: (answer.waitedMs ?? 0) - lateMs };
    if (request.withIdentities || result.kind === 'unchanged') return result;
    const map = { ...result.map, identities: [], removedIdentities: [] };
    return { ...result, map } as WatchResult;
  }
}
