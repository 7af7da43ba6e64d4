import { getOrAdd, required } from '@azimuth/common';
import { S3Session } from '@azimuth/s3-protocol';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import type { Run } from '../action';
import type { Region, Server } from '../deployment';

/**
 * Who signs a request. `writer` may do everything with objects. `clerk` may not bypass a retention,
 * `reader` may only read, `stranger` has no policy, and `forger` has a wrong secret key.
 */
export type Principal = 'root' | 'writer' | 'clerk' | 'reader' | 'stranger' | 'forger';
export type AccessKey = Pick<S3Endpoint, 'accessKey' | 'secretKey'>;

const SILENT_MS_MAX = 30_000;
/** The connection pool size: more than the clients use at once, so that no request queues. */
const SOCKETS_MAX = 1_024;

/** The credentials and connection pools of all clients. */
export class Gateways {
  /** The servers known to have joined the cluster. Only they are required to be available. */
  readonly joined: Set<Server>;
  readonly #run: Run;
  readonly #keys = new Map<string, AccessKey>();
  readonly #sessions = new Map<string, S3Session>();

  constructor(run: Run) {
    this.#run = run;
    this.joined = new Set(run.deployment.regions.flatMap(({ servers }) => servers));
  }

  setKey(region: Region, principal: Principal, key: AccessKey): void {
    this.#keys.set(`${region.name} ${principal}`, key);
  }

  endpointOf({ region, endpoint }: Server, principal: Principal): S3Endpoint {
    const key = principal === 'root' ? region : this.#keys.get(`${region.name} ${principal}`);
    const { accessKey, secretKey } = required(key, `the key of ${principal}`);
    return { url: endpoint, region: region.name, accessKey, secretKey };
  }

  sessionOf(server: Server, principal: Principal, service = 's3'): S3Session {
    const endpoint = { ...this.endpointOf(server, principal), service };
    if (service === 'iam') endpoint.region = 'us-east-1';
    return getOrAdd(this.#sessions, Object.values(endpoint).join(), () => {
      const { client, caPem: ca } = this.#run.deployment;
      const limits = { idleTimeoutMs: SILENT_MS_MAX, socketsMax: SOCKETS_MAX, ca };
      return new S3Session(endpoint, client, limits);
    });
  }

  close(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
  }
}
