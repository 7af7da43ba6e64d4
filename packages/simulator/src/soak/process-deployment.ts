import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { findFreePorts, required } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';
import { systemHost } from '@azimuth/runtime';

import type { Deployment, Region, Server, Settings, Topology } from '../deployment';
import { processesOfGroup, runQueueDelayMsOf } from './operating-system';
import { LOOPBACK, PORTS_PER_SERVER, ProcessServer } from './process-server';
import type { ProcessServerOptions } from './process-server';
import { StarvationMeter } from './starvation-meter';

/** The most servers whose ports fit into one contiguous block of `findFreePorts`. */
const SERVERS_PER_REGION_MAX = 14;
const STARVATION_SAMPLE_MS = 200;
const PROCESS_LISTING_MS = 3_000;

type Options = Pick<ProcessServerOptions, 'program' | 'directory' | 'onCrash'>;
type RegionOptions = Options &
  Pick<ProcessServerOptions, 'caFile' | 'diskCount' | 'settings'> &
  Pick<Region, 'secretKey'>;

/** Real servers on this machine, which serve S3 over HTTPS. */
export interface ProcessDeployment extends Deployment {
  readonly regions: readonly ProcessRegion[];
}

/** Creates the machines of a topology in an empty directory. It starts no server. */
export async function provision(topology: Topology, options: Options): Promise<ProcessDeployment> {
  const { clock } = systemHost;
  const save = (name: string, content: string | Buffer): string => {
    writeFileSync(join(options.directory, name), content, { mode: 0o600 });
    return join(options.directory, name);
  };
  const authority = await createAuthority('soak', clock);
  const names = { dnsNames: ['localhost'], addresses: [LOOPBACK] };
  const { certPem, keyPem } = await issueServerCertificate(authority, names, clock);
  const https = { httpsCertificate: save('https.pem', certPem), httpsKey: save('key.pem', keyPem) };
  const shared = {
    ...options,
    caFile: save('ca.pem', authority.certPem),
    diskCount: topology.disksPerServer,
    secretKey: systemHost.random.bytes(20).toString('hex'),
    settings: { ...topology.settings, ...https },
  };
  const regions: ProcessRegion[] = [];
  for (const { name, zones } of topology.regions) {
    const search = { ...systemHost, host: LOOPBACK, reserved: new Set<number>() };
    const ports = await findFreePorts(SERVERS_PER_REGION_MAX * PORTS_PER_SERVER, search);
    const region = new ProcessRegion(name, ports, shared);
    for (const zone of zones) region.addServer(zone);
    regions.push(region);
  }
  const starvedMs = watchStarvation(regions);
  return { regions, client: systemHost, caPem: authority.certPem, starvedMs };
}

function watchStarvation(regions: readonly ProcessRegion[]): () => number {
  const meter = new StarvationMeter();
  let pids: number[] = [];
  let [sampledMs, totalMs] = [-Infinity, 0];
  const starvedMs = (): number => {
    const nowMs = systemHost.clock.monotonicMs();
    if (nowMs - sampledMs < STARVATION_SAMPLE_MS) return totalMs;
    const delaysMs = new Map([process.pid, ...pids].map((pid) => [pid, runQueueDelayMsOf(pid)]));
    [sampledMs, totalMs] = [nowMs, meter.sample(nowMs, delaysMs)];
    return totalMs;
  };
  const listProcesses = (): void => {
    pids = regions.flatMap(({ servers }) => servers.flatMap(({ pid }) => processesOfGroup(pid)));
  };
  setInterval(starvedMs, STARVATION_SAMPLE_MS).unref();
  setInterval(listProcesses, PROCESS_LISTING_MS).unref();
  return starvedMs;
}

class ProcessRegion implements Region {
  readonly name: string;
  readonly accessKey = 'soakrootkey';
  readonly secretKey: string;
  servers: readonly ProcessServer[] = [];
  readonly #freePorts: number[];
  readonly #options: RegionOptions;
  #provisionedCount = 0;

  constructor(name: string, ports: readonly number[], options: RegionOptions) {
    this.name = name;
    this.secretKey = options.secretKey;
    this.#freePorts = ports.filter((_, index) => index % PORTS_PER_SERVER === 0);
    this.#options = options;
  }

  get addresses(): readonly string[] {
    return this.servers.map(({ port }) => `${LOOPBACK}:${port}`);
  }

  addServer(zone: string): ProcessServer {
    this.#provisionedCount += 1;
    const name = `${zone}${this.#provisionedCount}`;
    const server = new ProcessServer({
      ...this.#options,
      name,
      zone,
      region: this,
      directory: join(this.#options.directory, this.name, name),
      port: required(this.#freePorts.shift(), 'free port'),
      settings: this.servers[0]?.settings ?? this.#initialSettings(),
    });
    this.servers = [...this.servers, server];
    return server;
  }

  async removeServer(server: Server): Promise<void> {
    await server.kill();
    server.wipe();
    this.#freePorts.push(...this.servers.filter((each) => each === server).map(({ port }) => port));
    this.servers = this.servers.filter((each) => each !== server);
  }

  #initialSettings(): Settings {
    const { name: region, accessKey, secretKey } = this;
    const clusterSecret = systemHost.random.bytes(32).toString('hex');
    return { ...this.#options.settings, region, accessKey, secretKey, clusterSecret };
  }
}
