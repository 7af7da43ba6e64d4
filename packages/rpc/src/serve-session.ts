import type { Clock, Logger } from '@azimuth/common';

import { FrameWriter } from './frame-writer';
import type { Frames__Output as Frames } from './gen/azimuth/metadata/v1/Frames';
import type { PeerIdentity } from './identity';
import type { ServerCall } from './rpc-server';
import { PING_ID, PREFACE_HEADER } from './session-client';
import type { RequestListener } from './transport';

/** Most concurrent requests of one stream. At this limit, the server stops reading the stream. */
const CONCURRENCY_MAX = 8_192;

/**
 * Handles the body of one frame and returns the response body. Failures must be encoded in the
 * response. A rejected promise ends the stream.
 */
export type SessionHandler = (body: Buffer, peer: PeerIdentity) => Promise<Buffer>;

interface SessionOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called once, however the session ends. */
  readonly onClose?: () => void;
}

/**
 * The server side of `Metadata/Session`. Requests run concurrently, and the responses of one event
 * loop turn share a message. When a caller reads no responses, its requests are not read either.
 */
export function serveSession(
  call: ServerCall<Frames>,
  handler: SessionHandler,
  { clock, logger, onClose }: SessionOptions,
): RequestListener<Frames> {
  const { peer } = call;
  let inFlight = 0;
  let isOver = false;
  const responses = new FrameWriter(clock, () => {
    inFlight -= 1;
    if (inFlight === CONCURRENCY_MAX - 1) call.resume();
    return true;
  });
  const abandon = (): void => {
    isOver = true;
    responses.clear();
  };
  const respond = (id: number, body: Buffer): void => {
    if (!isOver) responses.push({ id, body });
  };
  // A handler that rejects has a bug. Fail the whole session, with all its pending requests.
  const fail = (error: unknown): void => {
    if (isOver) return;
    abandon();
    logger.error({ error, peer: peer.nodeId }, 'session handler failed');
    call.fail(error);
  };
  responses.use(call);
  return {
    onMessage: ({ frames }) => {
      inFlight += frames.length;
      for (const { id, body } of frames) {
        if (id === PING_ID) respond(id, Buffer.alloc(0));
        else handler(body, peer).then((bytes) => respond(id, bytes), fail);
      }
      if (inFlight >= CONCURRENCY_MAX) call.pause();
    },
    onHalfClose: () => {
      abandon();
      call.end();
    },
    onClose: () => {
      abandon();
      onClose?.();
    },
  };
}

/** Returns the binary header that the client sent when it opened the stream; null if absent. */
export function prefaceOf(call: ServerCall<Frames>): Buffer | null {
  const preface = call.headers[PREFACE_HEADER];
  return Buffer.isBuffer(preface) ? preface : null;
}
