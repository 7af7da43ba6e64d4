import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { PreAuthQueue, systemNetwork } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { readDiskId } from '../../src/server/read-disk-id';

const [DISK, BLOB] = ['d'.repeat(32), 'b'.repeat(32)];
const host = '127.0.0.1';
const sending = (text: string) => (port: number) => connect(port, host).end(text);

it.each<[string, (port: number) => Socket, string | undefined | null]>([
  [
    'a request',
    sending(`PUT /shards/${DISK}/${BLOB}/0 HTTP/1.1\r\n\r\n${'x'.repeat(9_000)}`),
    DISK,
  ],
  ['a TLS handshake', (port) => connectTls({ host, port, servername: DISK }), DISK],
  ['a request without a disk', sending('GET / HTTP/1.1\r\n\r\n'), undefined],
  ['endless other bytes', sending('x'.repeat(9_000)), undefined],
  ['a probe', sending(''), null],
])('finds the disk of %s', async (_, open, diskId) => {
  const server = createServer({ pauseOnConnect: true });
  const client = open(await systemNetwork.listen(server, { host, port: 0 })).on(
    'error',
    () => undefined,
  );
  const [accepted] = (await once(server, 'connection')) as [Socket];
  const named = await readDiskId(
    systemNetwork,
    accepted,
    new PreAuthQueue({ clientsMax: 1, timeoutMs: 1, clock: new VirtualClock() }),
  );
  expect(named && named.diskId).toBe(diskId);
  // What it has not read stays in the kernel, for the worker.
  expect(named?.socket.bytesRead).toBe(named?.firstBytes.length);
  for (const socket of [client, named?.socket]) socket?.destroy();
  server.close();
});

it('lets a new connection displace one that names no disk', async () => {
  const server = createServer({ pauseOnConnect: true });
  const port = await systemNetwork.listen(server, { host, port: 0 });
  const queue = new PreAuthQueue({ clientsMax: 1, timeoutMs: 1, clock: new VirtualClock() });
  const open = async (text: string) => {
    const client = connect(port, host).on('error', () => undefined);
    client.write(text);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    return { client, named: readDiskId(systemNetwork, accepted, queue) };
  };
  const [slow, quick] = [await open('G'), await open(`GET /shards/${DISK}`)];
  expect([await slow.named, (await quick.named)?.diskId]).toEqual([null, DISK]);
  for (const socket of [slow.client, quick.client, (await quick.named)?.socket]) socket?.destroy();
  server.close();
});
