import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { systemHost } from '@azimuth/runtime';
import { encodeKey, S3Session } from '@azimuth/s3-protocol';
import { freePort } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { fromConda, outputOf, Service } from './service';

export const MINIO_ROOT = { accessKeyId: 'minio-root', secretAccessKey: 'minio-root-secret' };
const WAIT_MS = 60_000;

/** A real MinIO with a static KMS key. `MINIO_BIN` names another build. */
export class MinioServer {
  readonly service: Service;
  readonly endpoint: string;
  readonly root: S3;
  readonly #session: S3Session;
  readonly #prefix = fromConda(
    'minio-server=2025.01.20.14.49.07',
    'minio-client=2025.08.13.08.35.41',
  );

  private constructor(port: number) {
    const { accessKeyId: accessKey, secretAccessKey: secretKey } = MINIO_ROOT;
    const region = 'us-east-1';
    this.service = new Service(port);
    this.endpoint = `http://127.0.0.1:${port}`;
    this.root = new S3({ endpoint: this.endpoint, region, credentials: { ...MINIO_ROOT } });
    const limits = { idleTimeoutMs: WAIT_MS, socketsMax: 16 };
    this.#session = new S3Session(
      { url: this.endpoint, region, accessKey, secretKey },
      systemHost,
      limits,
    );
  }

  static async start(): Promise<MinioServer> {
    const minio = new MinioServer(await freePort(1));
    await minio.restart();
    return minio;
  }

  /** The options of `azimuth import plan` and `start`. */
  get sourceOptions(): string[] {
    return ['--endpoint', this.endpoint, '--access-key', MINIO_ROOT.accessKeyId];
  }

  async restart(): Promise<void> {
    await this.service.kill();
    await this.service.start(
      process.env['MINIO_BIN'] ?? join(this.#prefix, 'bin/minio'),
      ['server', 'data', '--address', new URL(this.endpoint).host],
      {
        MINIO_ROOT_USER: MINIO_ROOT.accessKeyId,
        MINIO_ROOT_PASSWORD: MINIO_ROOT.secretAccessKey,
        MINIO_KMS_SECRET_KEY: `static:${Buffer.alloc(32, 7).toString('base64')}`,
        MINIO_BROWSER: 'off',
        MINIO_UPDATE: 'off',
      },
    );
    await soon(WAIT_MS, () => this.root.listBuckets());
  }

  /** Runs `mc`, in which this server is `minio`. */
  mc(args: readonly string[], more: NodeJS.ProcessEnv = {}): Promise<string> {
    const { directory } = this.service;
    const url = this.endpoint.replace('//', `//${Object.values(MINIO_ROOT).join(':')}@`);
    const env = { HOME: directory, MC_HOST_minio: url, ...more };
    return outputOf(join(this.#prefix, 'bin/mc'), args, { cwd: directory, env });
  }

  /** A PUT that costs a fraction of the SDK's. */
  async put(path: string, body: Buffer, headers: Record<string, string> = {}): Promise<void> {
    const response = await this.#session.send({
      method: 'PUT',
      path: encodeKey(`/${path}`),
      headers,
      body,
    });
    if (response.status !== 200) throw new Error(`PUT ${path}: ${response.body.toString()}`);
  }

  async remove(): Promise<void> {
    this.#session.close();
    this.root.destroy();
    await this.service.remove();
  }
}
