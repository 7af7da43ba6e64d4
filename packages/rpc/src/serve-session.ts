import type { Logger } from '@azimuth/common';
import type { Frames, MetadataHandlers } from '@azimuth/proto';

import { FrameWriter } from './frame-writer';
import type { PeerIdentity } from './identity';
import { peerOf } from './rpc-server';
import { PING_ID, PREFACE_HEADER } from './session-client';
import { toServiceError } from './status';

/** Most concurrent requests of one stream. At this limit, the server stops reading the stream. */
const CONCURRENCY_MAX = 8_192;

/**
 * Handles the body of one frame and returns the response body. Failures must be encoded in the
 * response. A rejected promise ends the stream.
 */
export type SessionHandler = (body: Buffer, peer: PeerIdentity) => Promise<Buffer>;

type SessionCall = Parameters<MetadataHandlers['Session']>[0];

/**
 * The server side of `Metadata/Session`. Requests run concurrently. All responses of one event-loop
 * turn are sent in one message. When a caller does not read its responses, the server stops reading
 * its requests.
 */
export function serveSession(
  call: SessionCall,
  handler: SessionHandler,
  { logger }: { readonly logger: Logger },
): void {
  const peer = peerOf(call);
  let inWork = 0;
  let isOver = false;
  const answers = new FrameWriter(() => {
    inWork -= 1;
    if (inWork < CONCURRENCY_MAX && call.isPaused()) call.resume();
    return true;
  });
  const abandon = (): void => {
    isOver = true;
    answers.clear();
  };
  const answer = (id: number, body: Buffer): void => {
    if (!isOver) answers.push({ id, body });
  };
  // A handler that rejects has a bug. The caller learns that the remaining responses are lost.
  const fail = (error: unknown): void => {
    if (isOver) return;
    abandon();
    logger.error({ error, peer: peer.nodeId }, 'session handler failed');
    call.emit('error', toServiceError(error));
  };
  answers.use(call);
  call.on('data', ({ frames }: Frames) => {
    inWork += frames.length;
    for (const { id, body } of frames) {
      if (id === PING_ID) answer(id, Buffer.alloc(0));
      else handler(body, peer).then((bytes) => answer(id, bytes), fail);
    }
    if (inWork >= CONCURRENCY_MAX) call.pause();
  });
  call.on('end', () => {
    if (isOver) return;
    abandon();
    call.end();
  });
  call.on('cancelled', abandon);
  call.on('error', abandon);
}

/** Returns the bytes with which the caller has opened the session; null without any. */
export function prefaceOf(call: SessionCall): Buffer | null {
  const [preface] = call.metadata.get(PREFACE_HEADER);
  return Buffer.isBuffer(preface) ? preface : null;
}
