import { AdminClient } from '@azimuth/admin';
import type { InputOf, OperationName, ResultOf } from '@azimuth/admin';
import { assert, getOrAdd, seededRandom, StoreError } from '@azimuth/common';
import { S3Session } from '@azimuth/s3-protocol';
import type { S3ClientResponse, S3Call, S3Endpoint } from '@azimuth/s3-protocol';

import type { Run } from '../action';
import { pick } from '../choice';
import type { CommandResult, Region, Server } from '../deployment';
import type { Disruption } from '../disruptions';

export const MINUTE_MS = 60_000;
/**
 * How long the cluster may take to heal. It exceeds the grace periods for a down node (15 min) and
 * for garbage (10 min), and the delay until a backup is retried.
 */
export const LIVENESS_MS = 20 * MINUTE_MS;
/** Time allowed to heal in a short simulation. It covers a failed backup's retry (5 min). */
const SHORT_LIVENESS_MS = 7 * MINUTE_MS;
/** Extra time for a disk drain after a clock jump, as it awaits future-dated uncommitted writes. */
const CLOCK_SKEW_MS = 20 * MINUTE_MS;
const CALL_TIMEOUT_MS = 2 * MINUTE_MS;
const POLL_MS_MIN = 500;
/** Poll backoff, as a fraction of the time waited so far. */
const POLL_SHARE = 0.2;

export type Status = ResultOf<'GetStatus'>;

/** The operator's access to one region: the admin API, S3 as the root, and the command line. */
export class RegionAdmin {
  readonly run: Run;
  readonly region: Region;
  /** True while the operator runs an exclusive action, such as a restore, in this region. */
  isBusy = false;
  /** Set once `azimuth status` shows shard deletion paused, as it must after disaster recovery. */
  hasSeenHold = false;
  /** True while the last `status` showed a disk that is leaving and not yet drained. */
  isDraining = false;
  /** The fenced disks and removed servers that the operator has already replaced. */
  readonly replaced = new Set<string>();
  readonly removedServers: Server[] = [];
  lastError = '';
  readonly #random = seededRandom(0);

  constructor(run: Run, region: Region) {
    this.run = run;
    this.region = region;
  }

  static of(run: Run, region: Region): RegionAdmin {
    return getOrAdd(run.shared(Admins).byRegion, region, () => new RegionAdmin(run, region));
  }

  /** The operator of the other region. A single region is its own peer. */
  get peer(): RegionAdmin {
    const other = this.run.deployment.regions.find((each) => each !== this.region);
    return RegionAdmin.of(this.run, other ?? this.region);
  }

  get nowMs(): number {
    return this.run.clock.monotonicMs();
  }

  note(text: string): void {
    this.run.note('operator', `${this.region.name}: ${text}`);
  }

  /** Picks a server, if possible one that is not disrupted. */
  nextServer(): Server {
    const { servers } = this.region;
    const disrupted = this.run.disruptions
      .during(this.region)
      .flatMap((each) => (each.effect === 'damaged' ? [] : each.servers));
    const sound = servers.filter((server) => server.isStarted && !disrupted.includes(server));
    const choices = sound.length > 0 ? sound : servers;
    return pick(this.#random, choices);
  }

  /** Calls an operation once. Returns its error, which may leave the outcome unknown. */
  async attempt<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    server = this.nextServer(),
  ): Promise<ResultOf<Name> | StoreError> {
    const { deployment, clock } = this.run;
    const client = new AdminClient(this.#endpointOf(server), deployment.client, deployment.caPem);
    const timeout = new AbortController();
    const cancel = clock.schedule(CALL_TIMEOUT_MS, () => timeout.abort(new StoreError('TIMEOUT')));
    try {
      return await client.call(name, input, { signal: timeout.signal });
    } catch (error) {
      // Rethrow input validation errors: they are simulator bugs that would silently skip a test.
      if (!(error instanceof StoreError) || error.message.includes('wrong input')) throw error;
      this.lastError = `${name}: ${error.message}`;
      if (error.code === 'INTERNAL')
        this.run.violate('availability', 'an admin operation has no internal error', name);
      return error;
    } finally {
      cancel();
      client.close();
    }
  }

  /** Calls an admin operation once. Returns undefined for an error. */
  async query<Name extends OperationName>(name: Name, input: InputOf<Name>) {
    const result = await this.attempt(name, input);
    return result instanceof StoreError ? undefined : result;
  }

  /** Calls a mutating operation once, and logs it. Returns true when it was acknowledged. */
  async change<Name extends OperationName>(name: Name, input: InputOf<Name>): Promise<boolean> {
    const result = await this.attempt(name, input);
    const isDone = !(result instanceof StoreError);
    this.note(`${name} ${JSON.stringify(input)}: ${isDone ? 'ok' : result.message}`);
    if (isDone) this.run.cover(`admin ${name}`);
    return isDone;
  }

  /** Retries an idempotent admin call. On timeout, records a violation and returns false. */
  ensure<Name extends OperationName>(name: Name, input: InputOf<Name>): Promise<boolean> {
    return this.eventually(`${name} succeeds`, () => this.change(name, input));
  }

  /** Runs `azimuth ARGS --data DIR` on a server. */
  command(server: Server, ...args: readonly string[]): Promise<CommandResult> {
    return this.shell(server, [...args, '--data', server.dataDirectory]);
  }

  /** Runs `azimuth ARGS` on a server. */
  async shell(server: Server, args: readonly string[], env = {}): Promise<CommandResult> {
    const result = await server.command(args, env);
    assert(!result.stderr.startsWith('error: '), `wrong usage: ${args.join(' ')}`);
    const outcome = `exit ${String(result.exitCode)} ${result.stderr}`.trim();
    if (result.exitCode !== 0) this.lastError = `${args.join(' ')}: ${outcome}`;
    this.note(`${server.name}$ azimuth ${args.join(' ').replace(/ --data \S+/, '')}: ${outcome}`);
    return result;
  }

  /** Sends an S3 or IAM request. Returns undefined when there is no response. */
  async s3(call: S3Call, service?: 'iam'): Promise<S3ClientResponse | undefined> {
    const { client, caPem: ca } = this.run.deployment;
    const limits = { idleTimeoutMs: MINUTE_MS, ca };
    const scope = service && { service, region: 'us-east-1' };
    const session = new S3Session(
      { ...this.#endpointOf(this.nextServer()), ...scope },
      client,
      limits,
    );
    const response = await session.send(call).catch(() => undefined);
    session.close();
    if (response === undefined || response.status >= 300)
      this.lastError = `${call.method} ${call.path}: ${response?.body.toString() ?? 'no response'}`;
    return response;
  }

  /** Sleeps, but returns early when the simulation ends its workload and faults. */
  pause(delayMs: number): Promise<void> {
    return this.run.clock.sleep(delayMs, this.run.ending).catch(() => undefined);
  }

  /** Polls until `isDone`. Returns false when `isLate` comes first. */
  async poll(isDone: () => Promise<boolean> | boolean, isLate: () => boolean): Promise<boolean> {
    const startMs = this.nowMs;
    while (!(await isDone())) {
      if (isLate()) return false;
      const delayMs = POLL_MS_MIN + Math.floor(POLL_SHARE * (this.nowMs - startMs));
      await this.run.clock.sleep(Math.min(delayMs, 2 * MINUTE_MS));
    }
    return true;
  }

  /** Polls until `isDone`. Gives up after `limitMs`, or when the simulation starts to wind down. */
  within(limitMs: number, isDone: () => Promise<boolean> | boolean): Promise<boolean> {
    const endMs = this.nowMs + limitMs;
    return this.poll(isDone, () => this.run.ending.aborted || this.nowMs > endMs);
  }

  /** Checks liveness: `isDone` must hold within {@link LIVENESS_MS} of the last fault. */
  async eventually(rule: string, isDone: () => Promise<boolean> | boolean): Promise<boolean> {
    const { ending, canWaitHours } = this.run;
    let sinceMs = this.nowMs;
    const isLate = (): boolean => {
      if (!ending.aborted && !this.isCalmSince(sinceMs)) sinceMs = this.nowMs;
      const hadClockStep = this.faultsSince(0).some(({ cause }) => cause === 'clock step');
      const skewMs = hadClockStep && this.isDraining ? CLOCK_SKEW_MS : 0;
      return this.nowMs > sinceMs + skewMs + (canWaitHours ? LIVENESS_MS : SHORT_LIVENESS_MS);
    };
    if (await this.poll(isDone, isLate)) return true;
    this.run.violate('liveness', rule, `${this.region.name}: ${this.lastError}`);
    return false;
  }

  /** What has disrupted the region since this time, except for latent corruption. */
  faultsSince(fromMs: number): Disruption[] {
    const all = this.run.disruptions.during(this.region, fromMs, this.nowMs);
    return all.filter((each) => !isCorruption(each));
  }

  isCalmSince(fromMs: number): boolean {
    return this.faultsSince(fromMs).length === 0;
  }

  /** True if the simulation has injected data corruption into this region at any time. */
  get mayBeCorrupt(): boolean {
    return this.run.disruptions.during(this.region, 0, this.nowMs).some(isCorruption);
  }

  #endpointOf({ endpoint: url }: Server): S3Endpoint {
    const { name: region, accessKey, secretKey } = this.region;
    return { url, region, accessKey, secretKey };
  }
}

function isCorruption({ cause }: Disruption): boolean {
  return cause === 'corruption';
}

class Admins {
  readonly byRegion = new Map<Region, RegionAdmin>();
}
