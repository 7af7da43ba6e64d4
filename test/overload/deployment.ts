import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { sumOf, systemClock } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { LoadClient } from './load-client';

const KEYS = { region: 'us-east-1', accessKey: 'overloadtest', secretKey: 'a secret for overload' };
/** Ports per server: its six standard ones, and one for HTTPS. */
const PORTS = 7;
const DISKS = 6;

export interface Shape {
  /** Number of servers, 1 or 3. They have six disks in total. */
  readonly servers: number;
  readonly workers: number;
}

export interface Deployment {
  /** Sends all requests to the first server, which is the harder case. */
  readonly client: LoadClient;
  /** The peak resident memory of the first server, summed over its processes. Linux only. */
  peakMemoryBytes(): number;
  close(): Promise<void>;
}

/** Starts real servers with HTTPS and default limits, and creates the client's bucket. */
export async function deploy({ servers: count, workers }: Shape): Promise<Deployment> {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-overload-'));
  const authority = await createAuthority('c'.repeat(32), systemClock);
  const names = { dnsNames: [], addresses: ['127.0.0.1'] };
  const { certPem, keyPem } = await issueServerCertificate(authority, names, systemClock);
  const env = {
    AZIMUTH_ACCESS_KEY: KEYS.accessKey,
    AZIMUTH_SECRET_KEY: KEYS.secretKey,
    AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
    AZIMUTH_WORKERS: `${workers}`,
    AZIMUTH_HTTPS_CERTIFICATE: join(directory, 'certificate.pem'),
    AZIMUTH_HTTPS_KEY: join(directory, 'key.pem'),
  };
  writeFileSync(env.AZIMUTH_HTTPS_CERTIFICATE, certPem);
  writeFileSync(env.AZIMUTH_HTTPS_KEY, keyPem);
  const port = await freePort(PORTS * count);
  const servers = Array.from(
    { length: count },
    (_, n) => new ServerProcess(join(directory, `data-${n}`), port + PORTS * n),
  );
  const joining = count === 1 ? [] : ['--join', servers.map(({ address }) => address).join()];
  await Promise.all(
    servers.map((server, n) => {
      const disks = Array.from({ length: DISKS / count }, (_, at) => `${server.data}-disk-${at}`);
      const args = ['--zone', `z${n}`, '--name', `s${n}`, '--disks', disks.join(), ...joining];
      return server.start(args, { ...env, AZIMUTH_HTTPS_PORT: `${server.port + PORTS - 1}` });
    }),
  );
  const first = servers[0]!;
  await soon(120_000, async () => {
    const { durability } = await first.status();
    assert.ok(count === 1 || durability?.survives === 'any one zone');
  });
  const client = new LoadClient(port + PORTS - 1, authority.certPem, KEYS);
  await client.send({ method: 'PUT', key: '' });
  return {
    client,
    peakMemoryBytes: () => sumOf([first.pid!, ...first.workers.values()].map(peakBytesOf)),
    async close() {
      client.close();
      await Promise.all(servers.map((server) => server.stop('SIGKILL')));
      rmSync(directory, { recursive: true });
    },
  };
}

function peakBytesOf(pid: number): number {
  return 1024 * Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
}
