import { createHmac } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';
import type { RpcAccess } from '@azimuth/rpc';

import { StorageStubs } from './storage-stubs';

/** A key that a storage node issued for signing shard requests. Never logged. */
export interface BulkSessionKey {
  readonly sessionId: string;
  readonly key: Uint8Array;
  readonly expiresMs: number;
  readonly generation: string;
  /** The storage node's time when it issued this request-signing key. */
  readonly issuedMs: number;
}

/** A key for signing shard requests, with the monotonic time at which we received it. */
export interface HeldSession extends BulkSessionKey {
  readonly receivedMs: number;
}

/** The storage node's current time. Signatures use it, so that clock skew fails no request. */
export function nodeTimeMs({ issuedMs, receivedMs }: HeldSession, monotonicMs: number): number {
  return Math.floor(issuedMs + monotonicMs - receivedMs);
}

export type SessionIssuer = (node: StorageNodeEntry) => Promise<BulkSessionKey>;

const ISSUE_TIMEOUT_MS = 3_000;
/** The key that signs shard requests is renewed this long before it expires. */
const RENEW_BEFORE_MS = 60_000;
/** The key that signs shard requests is used only while it has this much lifetime left. */
const USABLE_BEFORE_MS = 10_000;
/** Lifetime of a signed request. It is short, so that a recorded request soon becomes worthless. */
const REQUEST_VALID_MS = 60_000;

/** Gets session keys over mutual TLS, only from the node that the cluster map names. */
export function rpcSessionIssuer(access: RpcAccess): SessionIssuer {
  return async (node) => {
    const stubs = new StorageStubs(access);
    try {
      return await stubs.of(node).call('IssueSession', {}, { timeoutMs: ISSUE_TIMEOUT_MS });
    } finally {
      stubs.close();
    }
  };
}

interface NodeSession {
  readonly incarnation: string;
  current: HeldSession | null;
  /** The key renewal in flight, shared by all shard requests that wait for the key. */
  renewal: Promise<HeldSession> | null;
}

/** Session keys by node. Each is fetched once and renewed before it expires. */
export class BulkSessions {
  readonly #issue: SessionIssuer;
  readonly #clock: Clock;
  readonly #nodes = new Map<string, NodeSession>();

  constructor(issue: SessionIssuer, clock: Clock) {
    this.#issue = issue;
    this.#clock = clock;
  }

  /** Returns the key that signs requests to `node`, synchronously if a valid one is cached. */
  sessionOf(node: StorageNodeEntry): HeldSession | Promise<HeldSession> {
    let session = this.#nodes.get(node.nodeId);
    if (session?.incarnation !== node.incarnation) {
      session = { incarnation: node.incarnation, current: null, renewal: null };
      this.#nodes.set(node.nodeId, session);
    }
    const { current } = session;
    if (current === null) return this.#renew(session, node);
    const leftMs = current.expiresMs - nodeTimeMs(current, this.#clock.monotonicMs());
    if (leftMs > RENEW_BEFORE_MS) return current;
    const renewal = this.#renew(session, node);
    if (leftMs <= USABLE_BEFORE_MS) return renewal;
    renewal.catch(() => undefined);
    return current;
  }

  /** Drops a session key that the node has refused, so that the next request fetches a new one. */
  forget(node: StorageNodeEntry): void {
    this.#nodes.delete(node.nodeId);
  }

  #renew(session: NodeSession, node: StorageNodeEntry): Promise<HeldSession> {
    session.renewal ??= this.#issue(node).then(
      (key) => {
        const held = { ...key, receivedMs: this.#clock.monotonicMs() };
        session.renewal = null;
        session.current = held;
        return held;
      },
      (error: unknown) => {
        session.renewal = null;
        throw error instanceof StoreError ? error : new StoreError('UNAVAILABLE', {}, error);
      },
    );
    return session.renewal;
  }
}

/** The parts of a request that the MAC covers, so that nobody can change them. */
export interface SignedRequest {
  readonly method: string;
  /** Path and query as sent. */
  readonly target: string;
  readonly contentLength: number;
}

/** Computes a shard request's HMAC. `generation` names the secret from which `key` derives. */
export function requestMac(
  key: Uint8Array,
  { method, target, contentLength }: SignedRequest,
  generation: string,
  expires: string,
): ReturnType<typeof createHmac> {
  const text = `${method}\n${target}\n${contentLength}\n${generation}\n${expires}`;
  return createHmac('sha256', key).update(text);
}

/** The header lines of a signed request. */
export function sessionHeaders(
  session: HeldSession,
  request: SignedRequest,
  monotonicMs: number,
): string {
  const nowMs = nodeTimeMs(session, monotonicMs);
  const expiresMs = Math.min(session.expiresMs, nowMs + REQUEST_VALID_MS);
  const mac = requestMac(session.key, request, session.generation, `${expiresMs}`).digest('hex');
  return (
    `x-azimuth-session: ${session.sessionId}\r\n` +
    `x-azimuth-expires: ${expiresMs}\r\n` +
    `x-azimuth-mac: ${mac}\r\n`
  );
}
