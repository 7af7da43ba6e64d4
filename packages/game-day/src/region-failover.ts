import { createHash } from 'node:crypto';

import { required, StoreError, systemNetwork } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { elementsOf, encodeKey, S3Session, textOf } from '@azimuth/s3-protocol';

import { endpointOf } from './cluster-under-test';
import type { RegionDocument } from './dev-cluster/cluster-document';
import type { Scenario } from './scenario';
import { plainResult } from './scenario-result';
import type { RunOptions, ScenarioResult } from './scenario-result';

const REQUEST_TIMEOUT_MS = 10_000;
const EQUAL_TIMEOUT_MS = 120_000;
const PAUSE_MS = 500;

const ABOUT = {
  name: 'region-failover',
  story:
    'The first region loses its replication workers under load, then its gateways. The second ' +
    'region takes the writes, until the first one is back.',
  outageMsMax: null,
};

/** Fails over between regions, and checks the reported recovery point against reality (P5). */
export const REGION_FAILOVER: Scenario = {
  ...ABOUT,
  needs: ['regions'],
  inject: () => Promise.resolve(),
  heal: (cluster) => cluster.startStopped(),
  run: runDrill,
};

async function runDrill(options: RunOptions): Promise<ScenarioResult> {
  const { cluster, regions, clock, random, seconds: phaseSeconds } = options;
  await cluster.separate(['replication', 'gateway']);
  const startMs = clock.monotonicMs();
  const prefix = `drill-${random.bytes(4).toString('hex')}`;
  const [first, second] = cluster.regions();
  const one = new DrilledRegion(required(first, 'region'), options);
  const two = new DrilledRegion(required(second, 'second region'), options);
  try {
    const before = `${prefix}/before/`;
    await one.write(before, phaseSeconds);
    // Let replication catch up before killing it. Otherwise the failover may report a version as
    // lost that has arrived in the second region, but is not yet marked as replicated.
    while ((await regions.backlog(one.name, two.name)) > 0) await clock.sleep(PAUSE_MS);
    await cluster.node('kill', ...cluster.nodes('replication'));
    const load = one.write(`${before}lost-`, phaseSeconds);
    await clock.sleep((phaseSeconds * 1_000) / 2);
    await cluster.node('kill', ...cluster.nodes('gateway'));
    const reported = await regions.failOver(two.name);
    const arrived = await two.versions(before);
    await load;
    await two.write(`${prefix}/after/`, phaseSeconds);
    await cluster.startStopped();
    await regions.failBack(one.name);
    const isEqual = await waitUntilEqual(one, two, prefix, clock);
    const all = await one.versions(prefix);
    const missing = all.filter((line) => line.startsWith(before) && !arrived.includes(line));
    const keys = new Set(all.map((line) => line.split(' ', 1)[0]));
    const lost = [...one.acknowledged, ...two.acknowledged].filter((key) => !keys.has(key));
    const operations = one.acknowledged.length + two.acknowledged.length;
    return {
      ...plainResult(ABOUT),
      seconds: (clock.monotonicMs() - startMs) / 1_000,
      operations,
      keys: keys.size,
      requests: { read: 0, write: operations },
      violations: [
        ...(missing.length === reported
          ? []
          : [`the failover reported ${reported} missing versions, but it was ${missing.length}`]),
        ...(reported === 0 ? ['no version was missing, so the drill has shown nothing'] : []),
        ...(isEqual ? [] : ['the regions have different versions']),
        ...lost.map((key) => `${key}: acknowledged and lost`),
      ],
    };
  } finally {
    await cluster.startStopped();
    one.close();
    two.close();
  }
}

async function waitUntilEqual(
  one: DrilledRegion,
  two: DrilledRegion,
  prefix: string,
  clock: Clock,
): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + EQUAL_TIMEOUT_MS;
  while (clock.monotonicMs() < deadlineMs) {
    const [ofOne, ofTwo] = await Promise.all([one.versions(prefix), two.versions(prefix)]);
    if (ofOne.join('\n') === ofTwo.join('\n')) return true;
    await clock.sleep(PAUSE_MS);
  }
  return false;
}

class DrilledRegion {
  readonly name: string;
  readonly acknowledged: string[] = [];
  readonly #path: string;
  readonly #session: S3Session;
  readonly #options: RunOptions;

  constructor(region: RegionDocument, options: RunOptions) {
    this.name = region.name;
    this.#path = `/${options.regions.bucket}`;
    this.#options = options;
    const limits = { idleTimeoutMs: REQUEST_TIMEOUT_MS, socketsMax: options.clients };
    this.#session = new S3Session(
      endpointOf(region),
      { network: systemNetwork, clock: options.clock },
      limits,
    );
  }

  /** Writes new keys from all clients. A client stops at the first write that fails. */
  async write(prefix: string, seconds: number): Promise<void> {
    const { clock, clients } = this.#options;
    const endMs = clock.monotonicMs() + seconds * 1_000;
    const client = async (number: number): Promise<void> => {
      for (let count = 0; clock.monotonicMs() < endMs; count += 1) {
        const key = `${prefix}${number}-${count}`;
        const body = createHash('sha256').update(key).digest();
        const call = { method: 'PUT', path: `${this.#path}/${encodeKey(key)}`, body } as const;
        const response = await this.#session.send(call).catch(() => null);
        if (response?.status !== 200) return;
        this.acknowledged.push(key);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, number) => client(number)));
  }

  /** `KEY VERSION-ID ETAG TIME` of each version, in the order of the listing. */
  async versions(prefix: string): Promise<readonly string[]> {
    const found: string[] = [];
    let marker = '';
    for (;;) {
      const query = `${marker}prefix=${encodeURIComponent(prefix)}&versions=`;
      const { status, body } = await this.#session.send({ method: 'GET', path: this.#path, query });
      if (status !== 200) throw new StoreError('UNAVAILABLE', { region: this.name, status });
      const text = body.toString();
      for (const { content: version } of elementsOf(text, 'Version', 'DeleteMarker')) {
        const names = ['Key', 'VersionId', 'ETag', 'LastModified'];
        found.push(names.map((name) => textOf(version, name)).join(' '));
      }
      if (textOf(text, 'IsTruncated') !== 'true') return found;
      // Every key has one version, so the next page begins after the key.
      marker = `key-marker=${encodeURIComponent(textOf(text, 'NextKeyMarker'))}&`;
    }
  }

  close(): void {
    this.#session.close();
  }
}
