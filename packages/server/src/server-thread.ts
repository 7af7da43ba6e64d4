/** The thread behind `startServer`. An error ends the thread, and `startServer` reports it. */
import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';

import { findFreePorts, required, StoreError, systemClock, systemRandom } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { runServer } from './run-server';
import { PORT_OFFSETS } from './server-config';

const MIB = 1024 * 1024;
const HOST = '127.0.0.1';
const READY_POLL_MS = 10;
const READY_TIMEOUT_MS = 30_000;
/** A test server's defaults. It reserves little space, to fit a container's 64 MiB `/dev/shm`. */
const DEFAULTS = {
  host: HOST,
  logLevel: 'silent',
  reserveBytes: 4 * MIB,
  lowSpaceBytes: 8 * MIB,
  drainMs: 0,
};

async function serve(settings: Readonly<Record<string, unknown>>): Promise<void> {
  const parent = required(parentPort, 'parent thread');
  const search = { host: HOST, reserved: new Set<number>(), random: systemRandom };
  const port =
    settings['port'] ?? (await findFreePorts(Object.keys(PORT_OFFSETS).length, search))[0];
  const server = await runServer({ flags: { ...DEFAULTS, ...settings, port } }, systemHost);
  for (let waitedMs = 0; server.whyNotReady() !== null; waitedMs += READY_POLL_MS) {
    if (waitedMs > READY_TIMEOUT_MS)
      throw new StoreError('TIMEOUT', { waitsFor: server.whyNotReady() ?? '' });
    await systemClock.sleep(READY_POLL_MS);
  }
  const { endpoint, region, accessKey, secretKey } = server;
  parent.postMessage({ endpoint, region, accessKey, secretKey });
  await once(parent, 'message');
  await server.close();
  process.exit(0);
}

void serve(workerData as Readonly<Record<string, unknown>>);
