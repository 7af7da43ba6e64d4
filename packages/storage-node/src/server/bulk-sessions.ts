import { timingSafeEqual } from 'node:crypto';

import { requestMac } from '@azimuth/clients';
import type { BulkSessionKey, SignedRequest } from '@azimuth/clients';
import { StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { PeerIdentity, Role } from '@azimuth/rpc';

/** The parts of a request that its MAC covers, and the MAC itself. Header values as received. */
export interface SignedShardRequest extends SignedRequest {
  readonly sessionId: string;
  readonly expires: string;
  readonly mac: string;
}

const SESSION_VALID_MS = 10 * 60_000;
const SESSIONS_MAX = 1024;
const KEY_BYTES = 32;
const MAC_HEX_LENGTH = 64;
/** Tolerance for a request's expiry time, because the sender only estimates our clock. */
const CLOCK_SKEW_MAX_MS = 60_000;

interface Session {
  readonly key: Buffer;
  readonly expiresMs: number;
  readonly role: Role;
}

/**
 * The session keys that this process issued (bulk mode `crc`). They exist only in memory. Each
 * request names the incarnation of the process, so a recorded request is useless after a restart.
 */
export class BulkSessions {
  readonly #generation: string;
  readonly #clock: Clock;
  readonly #random: Random;
  /** Oldest first. */
  readonly #sessions = new Map<string, Session>();

  constructor(generation: string, clock: Clock, random: Random) {
    this.#generation = generation;
    this.#clock = clock;
    this.#random = random;
  }

  /** Issues a key, which travels only over mutual TLS. The RPC server has checked the role. */
  issue({ role }: PeerIdentity): BulkSessionKey {
    this.#forgetOld();
    const sessionId = this.#random.bytes(16).toString('hex');
    const key = this.#random.bytes(KEY_BYTES);
    const issuedMs = Math.floor(this.#clock.wallMs());
    const expiresMs = issuedMs + SESSION_VALID_MS;
    this.#sessions.set(sessionId, { key, expiresMs, role });
    return { sessionId, key, expiresMs, generation: this.#generation, issuedMs };
  }

  /**
   * Verifies a request and returns the role of the session's owner.
   *
   * @throws StoreError UNAUTHENTICATED, without details about the reason.
   */
  verify(request: SignedShardRequest): Role {
    const session = this.#sessions.get(request.sessionId);
    const nowMs = this.#clock.wallMs();
    const expiresMs = /^[0-9]{1,16}$/.test(request.expires) ? Number(request.expires) : 0;
    const isInTime =
      session !== undefined &&
      nowMs < session.expiresMs &&
      expiresMs <= session.expiresMs &&
      nowMs < expiresMs + CLOCK_SKEW_MAX_MS;
    if (!isInTime || !isMacOf(request, session.key, this.#generation)) {
      throw new StoreError('UNAUTHENTICATED');
    }
    return session.role;
  }

  #forgetOld(): void {
    const nowMs = this.#clock.wallMs();
    for (const [sessionId, session] of this.#sessions) {
      if (session.expiresMs > nowMs && this.#sessions.size < SESSIONS_MAX) return;
      this.#sessions.delete(sessionId);
    }
  }
}

function isMacOf(request: SignedShardRequest, key: Buffer, generation: string): boolean {
  const { expires, mac } = request;
  const expected = requestMac(key, request, generation, expires).digest();
  // Check the length first: `timingSafeEqual` throws for unequal lengths, and hex decoding stops at
  // the first invalid digit.
  if (mac.length !== MAC_HEX_LENGTH) return false;
  const given = Buffer.from(mac, 'hex');
  return given.byteLength === expected.byteLength && timingSafeEqual(given, expected);
}
