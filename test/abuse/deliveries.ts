import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { readClusterDocument } from '@azimuth/game-day';
import type { DevCluster } from '@azimuth/testkit';

import { BenchClient } from '../bench/s3-client';
import type { S3Call } from '../bench/s3-client';
import { documentCall, sendAll, versionedBucket } from './tenant';
import type { Tenant } from './tenant';

/** The notification target that only the regular tenant may use. */
const REGULAR_TARGET = 'regular-hook';
const SOURCE = 'regular-source';
const COPY = 'regular-copy';
const ARRIVAL_MS_MAX = 15_000;
const POLL_MS = 100;

/** The longest times from a PUT to its replica and to its event. */
export interface DeliveryReport {
  readonly replicaMs: number;
  readonly eventMs: number;
  readonly failures: readonly string[];
}

/**
 * Writes to a bucket with a replication rule and a notification, and waits for each replica and
 * each event. The replicas go to the second region of the cluster.
 */
export class Deliveries {
  readonly #tenant: Tenant;
  readonly #client: BenchClient;
  readonly #cluster: DevCluster;
  readonly #abroad: Tenant;
  readonly #copies: BenchClient;
  readonly #notified = new Set<string>();
  readonly #webhook = createServer((request, response) => {
    void text(request).then(
      (body) => {
        this.#notified.add(/"key":"([^"]*)"/.exec(body)?.[1] ?? '');
        response.end();
      },
      () => response.destroy(),
    );
  });
  #count = 0;

  constructor(tenant: Tenant, cluster: DevCluster) {
    const { name: region, endpoint } = readClusterDocument(cluster.directory).regions[1]!;
    this.#cluster = cluster;
    this.#abroad = { ...tenant, region, endpoints: [endpoint] };
    this.#copies = new BenchClient(this.#abroad, 1, ARRIVAL_MS_MAX);
    this.#tenant = tenant;
    this.#client = new BenchClient(tenant, 1, ARRIVAL_MS_MAX);
  }

  async open(): Promise<void> {
    const cluster = this.#cluster;
    const { accountId, region, endpoints, replicator } = this.#abroad;
    await once(this.#webhook.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${String((this.#webhook.address() as AddressInfo).port)}/`;
    await sendAll(this.#tenant, versionedBucket(SOURCE));
    await sendAll(this.#abroad, versionedBucket(COPY));
    const secretFile = join(cluster.directory, 'replicator-secret');
    writeFileSync(secretFile, replicator.secretKey);
    await cluster.azimuth(
      ...['replication', 'target', 'set', SOURCE, COPY, '--endpoint', endpoints[0]!],
      ...['--target-region', region, '--access-key', replicator.accessKey],
      ...['--secret-key-file', secretFile],
    );
    await cluster.azimuth(
      ...['notification', 'target', 'set', REGULAR_TARGET, '--url', url, '--account', accountId],
    );
    const rules =
      '<ReplicationConfiguration><Role></Role><Rule><Status>Enabled</Status><Prefix></Prefix>' +
      `<Destination><Bucket>arn:aws:s3:::${COPY}</Bucket></Destination></Rule>` +
      '</ReplicationConfiguration>';
    await sendAll(this.#tenant, [
      documentCall('PUT', `/${SOURCE}`, 'replication', rules),
      notifyRegularTarget(SOURCE),
    ]);
  }

  /** Measures deliveries. Each write has a new key, so that all index groups are covered. */
  async watch(seconds: number): Promise<DeliveryReport> {
    const endMs = performance.now() + seconds * 1_000;
    let [replicaMs, eventMs] = [0, 0];
    try {
      do {
        const key = `key-${String((this.#count += 1))}`;
        const body = Buffer.from(key);
        await this.#client.succeed({ method: 'PUT', path: `/${SOURCE}/${key}`, body });
        const head = { method: 'HEAD', path: `/${COPY}/${key}` };
        const times = await Promise.all([
          timeUntil('replica', async () => (await this.#copies.call(head)).status === 200),
          timeUntil('event', () => this.#notified.delete(key)),
        ]);
        [replicaMs, eventMs] = [Math.max(replicaMs, times[0]), Math.max(eventMs, times[1])];
      } while (performance.now() < endMs);
    } catch (error) {
      return { replicaMs, eventMs, failures: [String(error)] };
    }
    return { replicaMs, eventMs, failures: [] };
  }

  async close(): Promise<void> {
    this.#webhook.close().closeAllConnections();
    await Promise.all([this.#client.close(), this.#copies.close()]);
  }
}

/** Sends the new objects of a bucket to the target of the regular tenant. */
export function notifyRegularTarget(bucket: string): S3Call {
  const document =
    `<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::${REGULAR_TARGET}` +
    '</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>';
  return documentCall('PUT', `/${bucket}`, 'notification', document);
}

/** Polls for a delivery, and returns the elapsed milliseconds. @throws Error on timeout */
export async function timeUntil(
  what: string,
  isThere: () => boolean | Promise<boolean>,
): Promise<number> {
  const startedMs = performance.now();
  while (!(await isThere())) {
    if (performance.now() - startedMs > ARRIVAL_MS_MAX) throw new Error(`no ${what} arrived`);
    await sleep(POLL_MS);
  }
  return performance.now() - startedMs;
}
