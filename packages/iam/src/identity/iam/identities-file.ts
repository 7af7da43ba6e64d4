import type { ClusterView, RootKey } from '@azimuth/cluster-client';
import { backoffMs, fileStamp, hasCode, StoreError } from '@azimuth/common';
import type { Clock, FileSystem, Logger, Random } from '@azimuth/common';

import { parseDeclaredIdentities } from './declared-identities';
import type { DeclaredIdentities } from './declared-identities';
import type { IdentityCommitter } from './identity-committer';
import { CHANGES_PER_COMMIT_MAX, planDeclaredIdentities } from './plan-declared-identities';

const FILE_BYTES_MAX = 16 * 1024 * 1024;
const POLL_MS = 2_000;
const BACKOFF = { baseMs: 200, maxMs: 5_000 };
const VIEW_POLL_MS = 100;
/** Failed attempts to apply the file after which the gateway starts serving without it. */
const START_ATTEMPTS_MAX = 3;

export interface IdentitiesFileOptions {
  readonly path: string;
  /** The access key id from the configuration. A file must not declare the same id. */
  readonly rootAccessKeyId: string;
  readonly committer: IdentityCommitter;
  readonly rootKey: RootKey;
  readonly view: Pick<ClusterView, 'ageMs'>;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Applies the file of accounts and users at startup, on change and on reload, if it is valid. */
export class IdentitiesFile {
  readonly #options: IdentitiesFileOptions;
  readonly #abort = new AbortController();
  /** The accounts and users read from the file, until committed to the cluster; then null. */
  #pending: DeclaredIdentities | null;
  #seen: string;
  #failures = 0;
  #wasApplied = false;
  #cancelTimer: () => void = () => undefined;
  #running: Promise<void> = Promise.resolve();

  /** @throws StoreError INVALID_ARGUMENT if the file is unreadable or invalid */
  constructor(options: IdentitiesFileOptions) {
    this.#options = options;
    this.#seen = fileStamp(this.#options.files, this.#options.path);
    this.#pending = this.#load();
    this.#schedule(0);
  }

  /** True until the identities file is first applied, or `START_ATTEMPTS_MAX` attempts fail. */
  get isStarting(): boolean {
    return !this.#wasApplied && this.#failures < START_ATTEMPTS_MAX;
  }

  /** Reads the file again, even if it seems unchanged. Invalid content changes nothing. */
  reload(): void {
    try {
      this.#seen = fileStamp(this.#options.files, this.#options.path);
      this.#pending = this.#load();
      this.#schedule(0);
    } catch (error) {
      const { path, logger } = this.#options;
      const detail = error instanceof StoreError ? error.detail : {};
      logger.error(
        { path, ...detail },
        'identities file is invalid; keeping the current identities',
      );
      this.#schedule(POLL_MS);
    }
  }

  /** Stops watching the file, and waits for the work in progress. */
  async close(): Promise<void> {
    this.#abort.abort(new StoreError('CANCELLED'));
    this.#cancelTimer();
    await this.#running;
  }

  #schedule(delayMs: number): void {
    this.#cancelTimer();
    if (this.#abort.signal.aborted) return;
    this.#cancelTimer = this.#options.clock.schedule(delayMs, () => {
      this.#running = this.#running.then(() => this.#poll());
    });
  }

  async #poll(): Promise<void> {
    if (this.#abort.signal.aborted) return;
    if (
      this.#pending === null &&
      fileStamp(this.#options.files, this.#options.path) !== this.#seen
    ) {
      this.reload();
      return;
    }
    // Wait for the identity cache to load, or all identities would seem to be missing.
    if (this.#options.view.ageMs() === Number.POSITIVE_INFINITY) {
      this.#schedule(VIEW_POLL_MS);
      return;
    }
    const declared = this.#pending;
    if (declared !== null && !(await this.#apply(declared))) {
      this.#failures += 1;
      this.#schedule(backoffMs(this.#failures, BACKOFF, this.#options.random));
      return;
    }
    this.#failures = 0;
    this.#wasApplied = true;
    if (this.#pending === declared) this.#pending = null;
    this.#schedule(this.#pending === null ? POLL_MS : 0);
  }

  /** Commits the declared identities. Returns false after a failure that should be retried. */
  async #apply(declared: DeclaredIdentities): Promise<boolean> {
    const { logger, clock, random, committer, rootKey } = this.#options;
    let count = 0;
    try {
      for (;;) {
        const { changes } = await committer.commit(
          (snapshot) => ({
            changes: planDeclaredIdentities(declared, {
              snapshot,
              nowMs: clock.wallMs(),
              random,
              rootKey: rootKey.encryptionKeys(),
            }).slice(0, CHANGES_PER_COMMIT_MAX),
          }),
          this.#abort.signal,
        );
        count += changes.length;
        if (changes.length === 0) break;
      }
      if (count > 0) logger.info({ changes: count }, 'declared identities applied');
      return true;
    } catch (error) {
      const isFinal = hasCode(error, 'INVALID_ARGUMENT');
      const fields = { error, attempt: this.#failures + 1 };
      if (isFinal) logger.error(fields, 'cluster rejected the declared identities');
      else if (!this.#abort.signal.aborted) {
        logger.warn(fields, 'cannot apply the declared identities yet; will retry');
      }
      return isFinal;
    }
  }

  #load(): DeclaredIdentities {
    const { path, rootAccessKeyId } = this.#options;
    const declared = parseDeclaredIdentities(readText(this.#options.files, path));
    const isTaken = declared.accounts.some((account) =>
      [account, ...account.users].some(({ keys }) =>
        keys.some(({ accessKey }) => accessKey === rootAccessKeyId),
      ),
    );
    if (isTaken) {
      throw new StoreError('INVALID_ARGUMENT', {
        identities: 'declares the access key of the configuration',
      });
    }
    return declared;
  }
}

function readText(files: FileSystem, path: string): string {
  try {
    if (files.statSync(path).sizeBytes > FILE_BYTES_MAX) {
      throw new StoreError('INVALID_ARGUMENT', { identities: 'too large', path });
    }
    return files.readFileSync(path).toString();
  } catch (error) {
    if (error instanceof StoreError) throw error;
    throw new StoreError('INVALID_ARGUMENT', { identities: 'cannot be read', path }, error);
  }
}
