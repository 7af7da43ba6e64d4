import { hasCode, StoreError } from '@azimuth/common';

import type { CuratorContext } from '../../../packages/curator/src/curator-context';

import { Actor } from './actor';
import { BUCKET } from './crash-cluster';
import type { CrashCluster } from './crash-cluster';

/** All actions of one process in a story. */
export type Act = (cluster: CrashCluster, actor: Actor) => Promise<void>;

export interface Story {
  readonly name: string;
  /** Prepares the cluster. No faults are injected here. */
  readonly prepare: (cluster: CrashCluster) => Promise<void>;
  readonly act: Act;
  /** In stories with two processes: runs completely between two calls of `act`. */
  readonly rival?: Act;
  /** Time that passes without events before the rival runs. */
  readonly leapMs?: number;
  /** Cleans up unfinished work after the act, as a client would. */
  readonly tidy?: Act;
}

/** Makes a body of this size. Different seeds give different bodies. */
export function bodyOf(sizeBytes: number, seed: number): Buffer {
  const body = Buffer.alloc(sizeBytes);
  for (let at = 0; at < sizeBytes; at += 4096) {
    body.fill((seed * 31 + at / 4096) % 251, at, Math.min(at + 4096, sizeBytes));
  }
  body[0] = seed;
  return body;
}

export const INLINE_BYTES = 500;
/** A body size that is stored as three copies. */
export const REPLICA_BYTES = 9_000;
/** A body size that is stored as one short stripe. */
export const SMALL_BYTES = 25_000;
/** A body size of at most two stripes (4 × 64 KiB each), which is buffered until it is durable. */
export const BUFFERED_BYTES = 270_000;
export const STREAMED_BYTES = 530_000;

export function put(key: string, body: Uint8Array): Act {
  return async (cluster, actor) => {
    const acknowledge = cluster.known.begin(key, body);
    const gateway = cluster.gateway(actor);
    const { status } = await gateway.send('PutObject', { bucket: BUCKET, key, body });
    if (status === 200) acknowledge();
    await gateway.dataPath.idle();
  };
}

export function remove(key: string): Act {
  return async (cluster, actor) => {
    const acknowledge = cluster.known.begin(key, null);
    const { status } = await cluster.gateway(actor).send('DeleteObject', { bucket: BUCKET, key });
    if (status === 204) acknowledge();
  };
}

/** Runs a task of the curator. The task may fail with any StoreError except INTERNAL. */
export function task(run: (context: CuratorContext) => Promise<unknown>): Act {
  return async (cluster, actor) => {
    try {
      await run(cluster.curator(actor));
    } catch (error) {
      if (!(error instanceof StoreError) || hasCode(error, 'INTERNAL')) throw error;
    }
  };
}

/** Runs acts one after the other. */
export function sequence(...acts: readonly Act[]): Act {
  return async (cluster, actor) => {
    for (const act of acts) await act(cluster, actor);
  };
}

/** Runs an act without faults. */
export async function perform(cluster: CrashCluster, act: Act): Promise<void> {
  await cluster.clock.settle(act(cluster, new Actor('preparation')));
}
