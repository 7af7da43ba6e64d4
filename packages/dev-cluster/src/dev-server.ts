import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { rewriteJson } from './cluster-document';
import { probe } from './dev-process';
import type { DevProcess } from './dev-process';

const RELEASE_POLL_MS = 50;
const RELEASE_TIMEOUT_MS = 30_000;

/** The `azimuth server` of one zone. The process of each node inside it stays stopped. */
export class DevServer {
  readonly process: DevProcess;
  readonly #clock: Clock;
  #members: readonly DevProcess[] = [];

  constructor(process: DevProcess, clock: Clock) {
    this.process = process;
    this.#clock = clock;
  }

  /** The nodes that run inside the server now. */
  get members(): readonly DevProcess[] {
    return this.process.state === 'stopped' ? [] : this.#members;
  }

  start(members: readonly DevProcess[]): void {
    this.#list(members);
    this.process.start();
  }

  /**
   * Stops one node, while the others keep running.
   *
   * @throws StoreError UNAVAILABLE when the server is frozen or does not let the node go
   */
  async release(member: DevProcess): Promise<void> {
    const { process } = this;
    const refusal = (state: string): StoreError =>
      new StoreError('UNAVAILABLE', {
        reason: `${member.node.nodeId} runs inside ${process.node.nodeId}, which ${state}`,
      });
    if (process.state === 'frozen') throw refusal('is frozen');
    this.#list(this.#members.filter((each) => each !== member));
    const deadlineMs = this.#clock.monotonicMs() + RELEASE_TIMEOUT_MS;
    while (this.#clock.monotonicMs() < deadlineMs) {
      const answer = await probe(`${process.adminUrl}/nodes`);
      if (answer?.body.includes(JSON.stringify(member.configFile)) === false) return;
      // A server that is still starting ignores the signal.
      if (answer !== null) process.reload();
      await this.#clock.sleep(RELEASE_POLL_MS);
    }
    throw refusal('does not stop it');
  }

  #list(members: readonly DevProcess[]): void {
    const { adminUrl, configFile } = this.process;
    const nodes = members.map(({ node, configFile: config }) => ({ role: node.role, config }));
    mkdirSync(dirname(configFile), { recursive: true, mode: 0o700 });
    rewriteJson(configFile, { adminPort: Number(new URL(adminUrl).port), nodes }, 0o600);
    this.#members = members;
  }
}
