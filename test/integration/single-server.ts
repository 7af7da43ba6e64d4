import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { freePort, ServerProcess } from '@azimuth/testkit';

const PROGRAM = join(__dirname, '../../packages/cli/bin/azimuth.js');
export const ROOT_KEYS = {
  region: 'us-east-1',
  accessKey: 'servertest',
  secretKey: 'a secret for these tests',
};

type Settings = Readonly<Record<string, string>>;

/** One real server with its clients and its command line. */
export class SingleServer {
  readonly directory = mkdtempSync(join(tmpdir(), 'azimuth-single-'));
  readonly process: ServerProcess;
  readonly s3: S3;
  readonly kms: KMS;
  #env: Record<string, string> = {
    AZIMUTH_ACCESS_KEY: ROOT_KEYS.accessKey,
    AZIMUTH_SECRET_KEY: ROOT_KEYS.secretKey,
  };

  private constructor(port: number) {
    this.process = new ServerProcess(join(this.directory, 'data'), port);
    const { region, accessKey: accessKeyId, secretKey: secretAccessKey } = ROOT_KEYS;
    const settings = {
      endpoint: `http://${this.process.address}`,
      region,
      credentials: { accessKeyId, secretAccessKey },
      maxAttempts: 1,
    };
    this.s3 = new S3(settings);
    this.kms = new KMS(settings);
  }

  /** Starts a server. @param env a function gets a directory for files that its settings name */
  static async start(
    env: Settings | ((directory: string) => Settings) = {},
  ): Promise<SingleServer> {
    const server = new SingleServer(await freePort(6));
    await server.restart(typeof env === 'function' ? env(server.directory) : env);
    return server;
  }

  async restart(change: Settings = {}, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    this.#env = { ...this.#env, ...change };
    await this.process.stop(signal);
    await this.process.start([], this.#env);
  }

  /** Returns the output of a command. Rejects with the output when the command fails. */
  azimuth(...args: string[]): Promise<string> {
    return this.azimuthWith({}, ...args);
  }

  /** As `azimuth`, in a shell whose variables differ from those of the server. */
  azimuthWith(change: NodeJS.ProcessEnv, ...args: string[]): Promise<string> {
    const env = { ...this.#env, AZIMUTH_DATA: this.process.data, ...change };
    const options = { env, cwd: this.directory };
    return new Promise((resolve, reject) => {
      execFile(process.execPath, [PROGRAM, ...args], options, (error, stdout, stderr) =>
        error === null ? resolve(stdout.trim()) : reject(new Error(stdout + stderr)),
      );
    });
  }

  async read(Bucket: string, Key: string): Promise<Buffer> {
    return Buffer.from(
      await (await this.s3.getObject({ Bucket, Key })).Body!.transformToByteArray(),
    );
  }

  async keys(Bucket: string, Prefix = ''): Promise<string[]> {
    return (await this.s3.listObjectsV2({ Bucket, Prefix })).Contents?.map(({ Key }) => Key!) ?? [];
  }

  async remove(): Promise<void> {
    await this.process.stop('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
