import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { freePort, PROGRAM, runProgram, ServerProcess } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';

export const ZONES = ['a', 'b', 'c'] as const;
export type Zone = (typeof ZONES)[number];
/** The directories of a machine that an operator can copy or mount one by one. */
export const PARTS = { all: '', data: 'data', metadata: 'data/metadata', disk: 'disk' } as const;
export type Part = keyof typeof PARTS;

const Bucket = 'ledger';
/** Object sizes that are stored inline, replicated and erasure-coded. */
const SIZES = [100, 20_000, 300_000];
const TIMEOUT_MS = 120_000;
/** Time until a server's directories have recorded a commit, so that a rollback is detected. */
const RECORDED_MS = 3_000;
const DAY_MS = 86_400_000;
export const credentials = {
  accessKeyId: 'slipsdrill',
  secretAccessKey: 'a secret for this drill',
};

interface Version {
  readonly Key: string;
  readonly VersionId: string | undefined;
}

/** Three real servers, and a ledger of the locked versions that they have acknowledged. */
export class Site {
  readonly random: Random;
  readonly env = {
    AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
    AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
  };
  readonly #directory: string;
  readonly #diskCount: number;
  readonly #servers = new Map<Zone, ServerProcess>();
  readonly #versions: (Version & { hash: string })[] = [];
  #copies = 0;
  /** True once the servers have new ports, so that machine snapshots contain stale addresses. */
  hasMoved = false;

  constructor(directory: string, random: Random, diskCount = 1) {
    this.#directory = directory;
    this.#diskCount = diskCount;
    this.random = random;
  }

  get versionCount(): number {
    return this.#versions.length;
  }

  server(zone: Zone): ServerProcess {
    return this.#servers.get(zone)!;
  }

  path(zone: Zone, part: Part): string {
    return join(this.#directory, zone, PARTS[part]);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)]!;
  }

  /** Gives the stopped servers new ports. */
  async readdress(): Promise<void> {
    this.hasMoved = this.#servers.size > 0;
    const port = await freePort(6 * ZONES.length);
    for (const [n, zone] of ZONES.entries()) {
      this.#servers.set(zone, new ServerProcess(this.path(zone, 'data'), port + 6 * n));
    }
  }

  /** Starts a server, and resolves when it is ready. Rejects with its output if it exits first. */
  start(zone: Zone, joined: readonly Zone[] = [], env = {}): Promise<void> {
    const list = joined.map((each) => this.server(each).address).join();
    const disk = this.path(zone, 'disk');
    const disks = Array.from({ length: this.#diskCount }, (_, n) =>
      n === 0 ? disk : `${disk}${n}`,
    );
    const args = ['--zone', zone, '--name', zone, '--disks', disks.join()];
    this.server(zone).output = '';
    return this.server(zone).start([...args, ...(list === '' ? [] : ['--join', list])], {
      ...this.env,
      ...env,
    });
  }

  /** Starts a new cluster of three servers. */
  async bootstrap(env = {}): Promise<void> {
    await this.readdress();
    await this.start('a', [], env);
    await Promise.all([this.start('b', ['a'], env), this.start('c', ['a'], env)]);
    await this.waitUntilProtected();
  }

  async startAll(zones: readonly Zone[], joined: readonly Zone[] = []): Promise<void> {
    await Promise.all(zones.map((zone) => this.start(zone, joined)));
  }

  async stop(...zones: Zone[]): Promise<void> {
    const signal = this.pick(['SIGTERM', 'SIGKILL'] as const);
    await Promise.all(zones.map((zone) => this.server(zone).stop(signal)));
  }

  /** Runs a command of `azimuth` for the data directory of a server. Returns its output. */
  run(zone: Zone, ...args: string[]): Promise<string> {
    return runProgram([...args, '--data', this.path(zone, 'data')], this.env);
  }

  /** Spawns an `azimuth` command for a server's data directory. The caller must stop it. */
  spawn(zone: Zone, ...args: string[]) {
    const all = [PROGRAM, ...args, '--data', this.path(zone, 'data')];
    return spawn(process.execPath, all, { env: this.env });
  }

  /** Takes a snapshot of machines, as a hypervisor does. Returns its folder. */
  snapshot(...zones: Zone[]): string {
    const folder = this.#newFolder();
    for (const zone of zones) this.server(zone).signal('SIGSTOP');
    for (const zone of zones) {
      cpSync(this.path(zone, 'all'), join(folder, zone), { recursive: true });
    }
    for (const zone of zones) this.server(zone).signal('SIGCONT');
    return folder;
  }

  /**
   * Replaces a directory of a stopped server by its version in `snapshot`, or by an empty one.
   * Returns a function that undoes this.
   */
  replace(zone: Zone, part: Part, snapshot: string | null, owner = zone): () => void {
    const [path, away] = [this.path(zone, part), join(this.#newFolder(), 'away')];
    renameSync(path, away);
    if (snapshot === null) mkdirSync(path);
    else cpSync(join(snapshot, owner, PARTS[part]), path, { recursive: true });
    return () => {
      rmSync(path, { recursive: true });
      renameSync(away, path);
    };
  }

  client(zone: Zone, key = credentials): S3 {
    const endpoint = `http://${this.server(zone).address}`;
    return new S3({ endpoint, region: 'us-east-1', credentials: key, maxAttempts: 1 });
  }

  async createBucket(zone: Zone): Promise<void> {
    await this.client(zone).createBucket({ Bucket, ObjectLockEnabledForBucket: true });
  }

  /** Writes one locked version of each size, and enters it in the ledger. */
  async write(zone: Zone): Promise<void> {
    const client = this.client(zone);
    const lock = {
      ObjectLockMode: 'COMPLIANCE',
      ObjectLockRetainUntilDate: new Date(systemClock.wallMs() + DAY_MS),
    } as const;
    for (const size of SIZES) {
      const [Key, Body] = [`${size}`, randomBytes(size)];
      await soon(TIMEOUT_MS, async () => {
        const { VersionId } = await client.putObject({ Bucket, Key, Body, ...lock });
        this.#versions.push({ Key, VersionId, hash: hashOf(Body) });
      });
    }
    client.destroy();
  }

  /** Writes a version with shards under a new key. It enters the ledger unless it will be lost. */
  async writeUnlocked(zone: Zone, fate: 'kept' | 'lost'): Promise<Version> {
    const [Key, Body] = [`${fate}-${randomBytes(4).toString('hex')}`, randomBytes(300_000)];
    let VersionId: string | undefined;
    await this.#retry(zone, async (client) => {
      ({ VersionId } = await client.putObject({ Bucket, Key, Body }));
    });
    if (fate === 'kept') this.#versions.push({ Key, VersionId, hash: hashOf(Body) });
    return { Key, VersionId };
  }

  /** Deletes a version but leaves it in the ledger, because a recovery will undo the deletion. */
  deleteVersion(zone: Zone, version: Version): Promise<void> {
    return this.#retry(zone, (client) => client.deleteObject({ Bucket, ...version }));
  }

  /** Requests the key until the server responds. The first response must be 404. */
  async requireMissing(zone: Zone, Key: string): Promise<void> {
    let response: unknown;
    await this.#retry(zone, async (client) => {
      response = await client.headObject({ Bucket, Key }).catch(unlessMissing);
    });
    assert.equal(response, null, `server ${zone} has served the lost object ${Key}`);
  }

  waitForRefusal(zone: Zone, name: string, message: RegExp): Promise<void> {
    return this.#retry(zone, (client) =>
      assert.rejects(client.listObjectsV2({ Bucket }), { name, message }),
    );
  }

  /** Waits until the followers have the last writes, and the directories have recorded that. */
  async waitUntilRecorded(): Promise<void> {
    await systemClock.sleep(RECORDED_MS);
  }

  async #retry(zone: Zone, request: (client: S3) => Promise<unknown>): Promise<void> {
    const client = this.client(zone);
    await soon(TIMEOUT_MS, async () => {
      await request(client);
    });
    client.destroy();
  }

  /** Reads every version of the ledger. Only a 503 may be repeated: a 404 is a loss. */
  async verify(zone: Zone): Promise<void> {
    const client = this.client(zone);
    for (const { Key, VersionId, hash } of this.#versions) {
      let found = '';
      await soon(TIMEOUT_MS, async () => {
        const response = await client.getObject({ Bucket, Key, VersionId }).catch(unlessMissing);
        found = response === null ? 'nothing' : hashOf(await response.Body!.transformToByteArray());
      });
      assert.equal(found, hash, `server ${zone} has lost the version ${VersionId} of ${Key}`);
    }
    client.destroy();
  }

  waitForVoters(count: number): Promise<void> {
    return soon(TIMEOUT_MS, async () => {
      const { metadata } = await this.server('a').status();
      const states = metadata.map(({ state }) => state);
      assert.deepEqual(states, Array<string>(count).fill('voter'));
    });
  }

  /** Resolves when each server has the whole metadata, and no shard is missing. */
  async waitUntilProtected(): Promise<void> {
    await soon(TIMEOUT_MS, async () => {
      for (const zone of ZONES) {
        const response = await fetch(`http://127.0.0.1:${this.server(zone).port + 4}/nodes`);
        assert.ok((await response.text()).includes('metadata'), `${zone} has no metadata node`);
        assert.equal(await this.readiness(zone), 'ok\n');
      }
      const { durability, shardsMissing, placementGroups } = await this.server('b').status();
      assert.deepEqual(
        [durability?.survives, shardsMissing, placementGroups.degraded],
        ['any one zone', 0, 0],
      );
    });
    await this.waitForVoters(ZONES.length);
  }

  async readiness(zone: Zone): Promise<string> {
    return (await fetch(`http://127.0.0.1:${this.server(zone).port + 4}/readyz`)).text();
  }

  waitForLog(zone: Zone, text: string): Promise<void> {
    return soon(TIMEOUT_MS, () => {
      assert.ok(this.server(zone).output.includes(text), `${zone} has not said "${text}"`);
      return Promise.resolve();
    });
  }

  #newFolder(): string {
    const folder = join(this.#directory, `copy-${(this.#copies += 1)}`);
    mkdirSync(folder, { recursive: true });
    return folder;
  }
}

export function hashOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function unlessMissing(error: { $metadata?: { httpStatusCode?: number } }): null {
  if (error.$metadata?.httpStatusCode === 404) return null;
  throw new Error('the read failed', { cause: error });
}
