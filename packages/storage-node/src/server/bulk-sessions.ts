import { createHmac, timingSafeEqual } from 'node:crypto';

import { requestMac } from '@azimuth/cluster-client';
import type { BulkSessionKey, SignedRequest } from '@azimuth/cluster-client';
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
const PROVEN_MAX = 4_096;
const KEY_BYTES = 32;
const MAC_HEX_LENGTH = 64;
/** Tolerance for a request's expiry time, because the sender only estimates our clock. */
const CLOCK_SKEW_MAX_MS = 60_000;

interface Session {
  readonly key: Buffer;
  readonly expiresMs: number;
  readonly role: Role;
}

/** The secret from which a node derives session keys. New at each startup, and never persisted. */
export interface SessionSecret {
  /** Identifies this startup. Request MACs cover it, so replays fail after a restart. */
  readonly generation: string;
  readonly key: Uint8Array;
}

export function newSessionSecret(generation: string, random: Random): SessionSecret {
  return { generation, key: random.bytes(KEY_BYTES) };
}

/**
 * Issues and verifies the keys that sign shard requests. A key is the HMAC of its session id, which
 * holds the client's role and the expiry, so any of the node's processes can verify it.
 */
export class BulkSessions {
  readonly #secret: SessionSecret;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #random: Random;
  /** Caches signing keys by session id, once they have verified a request, to save an HMAC. */
  readonly #proven = new Map<string, Session>();

  /** @param clock must read the same in all workers, since they check each other's expiry times */
  constructor(secret: SessionSecret, clock: Pick<Clock, 'monotonicMs'>, random: Random) {
    this.#secret = secret;
    this.#clock = clock;
    this.#random = random;
  }

  /** Issues a key for signing shard requests. Call only for a peer authorized over mutual TLS. */
  issue({ role }: PeerIdentity): BulkSessionKey {
    const issuedMs = Math.floor(this.#clock.monotonicMs());
    const expiresMs = issuedMs + SESSION_VALID_MS;
    const sessionId = `${role}.${expiresMs}.${this.#random.bytes(8).toString('hex')}`;
    const { key } = this.#sessionOf(sessionId);
    return { sessionId, key, expiresMs, generation: this.#secret.generation, issuedMs };
  }

  /**
   * Verifies a request and returns the role of the session's owner.
   *
   * @throws StoreError UNAUTHENTICATED, without details about the reason.
   */
  verify(request: SignedShardRequest): Role {
    const proven = this.#proven.get(request.sessionId);
    const session = proven ?? this.#sessionOf(request.sessionId);
    const nowMs = this.#clock.monotonicMs();
    const expiresMs = /^[0-9]{1,16}$/.test(request.expires) ? Number(request.expires) : 0;
    const isInTime =
      nowMs < session.expiresMs &&
      expiresMs <= session.expiresMs &&
      nowMs < expiresMs + CLOCK_SKEW_MAX_MS;
    if (!isInTime || !isMacOf(request, session.key, this.#secret.generation)) {
      throw new StoreError('UNAUTHENTICATED');
    }
    if (proven === undefined) {
      if (this.#proven.size >= PROVEN_MAX) this.#proven.clear();
      this.#proven.set(request.sessionId, session);
    }
    return session.role;
  }

  /** Derives a session's signing key from its id and our secret, so a forged id is useless. */
  #sessionOf(sessionId: string): Session {
    const [role, expiresMs] = sessionId.split('.');
    const key = createHmac('sha256', this.#secret.key).update(sessionId).digest();
    return { key, expiresMs: Number(expiresMs), role: role as Role };
  }
}

function isMacOf(request: SignedShardRequest, key: Buffer, generation: string): boolean {
  const { expires, mac } = request;
  const expected = requestMac(key, request, generation, expires).digest();
  // Check lengths: `timingSafeEqual` throws if they differ, and invalid hex yields fewer bytes.
  if (mac.length !== MAC_HEX_LENGTH) return false;
  const given = Buffer.from(mac, 'hex');
  return given.byteLength === expected.byteLength && timingSafeEqual(given, expected);
}
