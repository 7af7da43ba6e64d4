/** Entry point of the npm package `@azimuth/server`. Imports code and types only from `node:*`. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

/** Linux keeps the files of this directory in memory. */
const MEMORY_DIRECTORY = '/dev/shm';
/** Path of the server thread's bundle. It is correct from both `src/` and `dist/`. */
const THREAD = join(__dirname, '..', 'dist', 'server-thread.bundle.js');
const NAMED_SETTINGS = ['port', 'region', 'accessKey', 'secretKey', 'buckets'];

export interface TestServerOptions {
  /**
   * Where the data lies until `close`. Default: `temporary`, a new temporary folder. `memory` needs
   * Linux; other systems get a temporary folder.
   */
  readonly storage?: 'temporary' | 'memory';
  /** The S3 port. The server also uses the next five. Default: free ports. */
  readonly port?: number;
  readonly region?: string;
  /** The root access key (8+ characters) and secret key (16+ characters). Default: random. */
  readonly accessKey?: string;
  readonly secretKey?: string;
  /** Buckets that exist when the server is ready. */
  readonly buckets?: readonly string[];
  /** More settings of `azimuth server`, such as `lifecycleDaySeconds` or `logLevel`. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

export interface TestServer {
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** The argument for `new S3Client(…)` of the AWS SDK. */
  readonly clientConfig: {
    endpoint: string;
    region: string;
    forcePathStyle: boolean;
    credentials: { accessKeyId: string; secretAccessKey: string };
  };
  readonly directory: string;
  /** Stops the test server and deletes its data. Idempotent. Rejects if it has crashed. */
  close(): Promise<void>;
}

/**
 * Starts a complete S3 server for tests on a loopback port, and resolves when it is ready. It runs
 * on a thread of its own, so the fake timers and the synchronous calls of a test do not stop it.
 *
 * @throws Error with the reason why the server could not start
 */
export async function startServer(options: TestServerOptions = {}): Promise<TestServer> {
  const { storage = 'temporary', settings, ...named } = options;
  const unknown = Object.keys(named).find((name) => !NAMED_SETTINGS.includes(name));
  if (unknown !== undefined) throw new Error(`startServer has no option ${unknown}`);
  if (!['temporary', 'memory'].includes(storage))
    throw new Error('storage must be temporary or memory');
  const parent = storage === 'memory' && existsSync(MEMORY_DIRECTORY) ? MEMORY_DIRECTORY : tmpdir();
  const directory = mkdtempSync(join(parent, 'azimuth-server-'));
  const workerData = { ...settings, ...named, data: directory };
  // Load LevelDB in this thread too. Node.js unloads an addon with the last thread that loaded it,
  // and LevelDB's background thread would then crash the process.
  createRequire(THREAD)('level');
  // Clear `execArgv`, so that the thread does not inherit a test runner's module loader flags.
  const thread = new Worker(THREAD, { workerData, execArgv: [] });
  let failure: Error | undefined;
  thread.once('error', (error) => (failure = error));
  const ended = new Promise<void>((resolve, reject) => {
    thread.once('exit', (code) => {
      rmSync(directory, { recursive: true, force: true });
      if (code === 0) resolve();
      else reject(failure ?? new Error(`the Azimuth server exited with code ${code}`));
    });
  });
  const server = await new Promise<Omit<TestServer, 'clientConfig' | 'directory' | 'close'>>(
    (resolve, reject) => {
      thread.once('message', resolve);
      ended.catch(reject);
    },
  );
  const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = server;
  return {
    ...server,
    clientConfig: {
      endpoint,
      region,
      forcePathStyle: true,
      credentials: { accessKeyId, secretAccessKey },
    },
    directory,
    close() {
      thread.postMessage('close');
      return ended;
    },
  };
}
