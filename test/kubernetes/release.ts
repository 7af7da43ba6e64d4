/** The release under test, through kubectl and helm. */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { S3Endpoint } from '@azimuth/s3-protocol';

import { CHART } from '../../scripts/gen-chart';
import type { LoadResult } from './load';

export const NAMESPACE = 'azimuth-test';
export const ZONES = ['zone-a', 'zone-b', 'zone-c'];
/** True without KUBECONFIG: the test builds a cluster whose power and network it controls. */
export const IS_OWN_CLUSTER = process.env['KUBECONFIG'] === undefined;
const COMMAND_TIMEOUT_MS = 30 * 60_000;

export type Keys = Pick<S3Endpoint, 'accessKey' | 'secretKey'>;
export const newKeys = (accessKey: string): Keys => ({
  accessKey,
  secretKey: randomBytes(20).toString('hex'),
});

export async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(program, args, {
    timeout: COMMAND_TIMEOUT_MS,
    maxBuffer: 2 ** 26,
  });
  running.child.stdin!.on('error', () => undefined).end(input);
  const { stdout } = await running.catch((error: unknown) => {
    throw new Error(`${String(error)}${(error as { stdout: string }).stdout.slice(-2_000)}`);
  });
  return stdout.trim();
}

const scriptPath = (name: string): string => join(__dirname, 'cluster', name);
const toolPath = (name: string): string => (IS_OWN_CLUSTER ? scriptPath(name) : name);
const tool = (name: string) => (line: string, input?: object) =>
  run(toolPath(name), ['-n', NAMESPACE, ...line.split(' ')], JSON.stringify(input));

export const script = (name: string, ...args: string[]): Promise<string> =>
  run(scriptPath(name), args);
export const kubectl = tool('kubectl');
export const helm = tool('helm');
export const azimuth = (line: string): Promise<string> =>
  kubectl(`exec deploy/azimuth-controller -- azimuth ${line}`);
export const apply = (...items: object[]): Promise<string> =>
  kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items });

/** Calls a method of our S3 client in the client's pod. */
export async function call<Result>(
  endpoint: S3Endpoint,
  method: string,
  ...args: unknown[]
): Promise<Result> {
  const kind = method === 'send' ? 'S3Session' : 'Provisioner';
  const code = `[at,args]=JSON.parse(fs.readFileSync(0),(name,value)=>name=='body'?Buffer.from(value):value);new(require('@azimuth/s3-protocol').${kind})(at,require('@azimuth/runtime').systemHost,{idleTimeoutMs:10000}).${method}(...args).then((result)=>process.stdout.write(JSON.stringify(result??null),()=>process.exit()))`;
  return JSON.parse(await kubectl(`exec -i client -- node -e ${code}`, [endpoint, args])) as Result;
}

export const statusOf = async (at: S3Endpoint, method: string, path: string): Promise<number> =>
  (await call<{ status: number }>(at, 'send', { method, path })).status;

export async function until(
  what: string,
  holds: () => Promise<unknown>,
  seconds = 300,
): Promise<void> {
  let last: unknown = '';
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs;) {
    try {
      if ((await holds()) !== false) return;
    } catch (error) {
      last = error;
    }
    await pause(1_000);
  }
  throw new Error(`not within ${seconds} s: ${what} ${String(last)}`);
}

export class Release {
  readonly image: string;
  /** The certificates that the clients trust. */
  trusted = '';
  root = newKeys('KUBERNETESTEST');
  /** The build that `change` deploys in place of this checkout, to test an upgrade from it. */
  older: { readonly chart: string; readonly image: string } | null = null;
  #values: object;
  readonly #name: string;

  constructor(image: string, values: object, name = 'azimuth') {
    this.#name = name;
    this.image = image;
    this.#values = values;
  }

  /** The Service's plain HTTP endpoint, with the root credentials. */
  get endpoint(): S3Endpoint {
    const { region = 'us-east-1' } = this.#values as { region?: string };
    return { ...this.root, region, url: `http://${this.#name}:9000` };
  }

  /** Installs or upgrades the release with these values and all earlier ones. */
  async change(values: object): Promise<void> {
    const { chart, image } = this.older ?? { chart: CHART, image: this.image };
    const [, repository, tag] = /^(.+):([^:]+)$/.exec(image)!;
    const all = { ...this.#values, ...values, image: { repository, tag } };
    await run(
      toolPath('helm'),
      ['-n', NAMESPACE, 'upgrade', '--install', this.#name, chart, '-f', '-'],
      JSON.stringify(all),
    );
    this.#values = all;
  }

  /** Uninstalls the release, but keeps its volumes and its secret. */
  async uninstall(): Promise<void> {
    await helm(`uninstall ${this.#name}`);
    await kubectl(
      `wait pods --for=delete -l app.kubernetes.io/instance=${this.#name} --timeout=120s`,
    );
  }

  /** Waits for the release to settle. The controller's pod may be replaced during the wait. */
  settle(): Promise<void> {
    return until('the rollout', () => azimuth('rollout --wait --timeout 400'), 400);
  }

  /** Runs `action` while the client in zone-a works, and counts the zones that are not ready. */
  async underLoad(
    action: () => Promise<unknown>,
    keys = this.root,
  ): Promise<LoadResult & { unreadyZonesMax: number }> {
    const target = { ...this.endpoint, ...keys, url: 'https://azimuth:9443', ca: this.trusted };
    const source = readFileSync(join(__dirname, 'load.ts'), 'utf8');
    const load = follow(
      'exec -i client -- node --input-type=module-typescript -e',
      source,
      JSON.stringify(target),
    );
    const pods = follow('get statefulsets --watch --no-headers');
    const unreadyZonesMax = countUnreadyZones(pods.lines);
    try {
      if ((await load.lines.next()).value !== 'started')
        throw new Error('the client did not start');
      await action();
    } finally {
      load.child.stdin!.end();
      pods.child.kill();
    }
    const result = JSON.parse(String((await load.lines.next()).value)) as LoadResult;
    return { ...result, unreadyZonesMax: await unreadyZonesMax };
  }
}

function follow(
  line: string,
  ...more: string[]
): { child: ChildProcess; lines: AsyncIterableIterator<string> } {
  const child = spawn(toolPath('kubectl'), ['-n', NAMESPACE, ...line.split(' '), ...more], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() };
}

async function countUnreadyZones(lines: AsyncIterable<string>): Promise<number> {
  const unready = new Set<string | undefined>();
  let most = 0;
  for await (const line of lines) {
    const [name, ready, wanted] = line.split(/[\s/]+/);
    if (ready === wanted) unready.delete(name);
    else unready.add(name);
    most = Math.max(most, unready.size);
  }
  return most;
}
