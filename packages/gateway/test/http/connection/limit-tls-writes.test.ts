import { Socket } from 'node:net';

import { limitTlsWrites } from '../../../src/http/connections/limit-tls-writes';

const tlsSocket = () => Object.assign(new Socket(), { encrypted: true });

async function writesOf(socket: Socket, sizeBytes = 140_000): Promise<number[]> {
  const sizes: number[] = [];
  await limitTlsWrites(socket, ({ length }) => void sizes.push(length))(Buffer.alloc(sizeBytes));
  return sizes;
}

it('lets only 32 open TLS connections make large writes', async () => {
  const first = Array.from({ length: 32 }, tlsSocket);
  for (const socket of [...first, ...first, new Socket()])
    expect(await writesOf(socket)).toEqual([140_000]);
  const late = tlsSocket();
  expect(await writesOf(late)).toEqual([65_536, 65_536, 8_928]);
  expect(await writesOf(late, 0)).toEqual([0]);
  first[0]!.emit('close');
  expect(await writesOf(late)).toEqual([140_000]);
});
