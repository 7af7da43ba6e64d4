import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

const ATTEMPTS_MAX = 3;
const RETRY_MS = 500;

/** A backup destination: a flat set of named objects. It sees only ciphertext. */
export interface BackupStore {
  /** Identifies the store in messages. Contains no secret. */
  readonly name: string;
  list(): Promise<readonly string[]>;
  /** Returns null when the object is absent. */
  read(name: string): Promise<Buffer | null>;
  /** Atomically creates or replaces an object. It is durable when the promise resolves. */
  write(name: string, bytes: Buffer): Promise<void>;
  /** Does nothing when the object is absent. */
  remove(name: string): Promise<void>;
}

/** Repeats an idempotent call, so that one lost connection does not end hours of work. */
export async function retried<T>(clock: Clock, call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      const isTransient = error instanceof StoreError && error.isRetryable;
      if (!isTransient || error.code === 'DISK_FULL' || attempt === ATTEMPTS_MAX) throw error;
      await clock.sleep(attempt * RETRY_MS);
    }
  }
}
