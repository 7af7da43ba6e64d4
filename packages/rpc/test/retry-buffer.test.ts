import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

import { GrpcChannel } from '../src/adapters/grpc-channel';
import { makeAuthority, makeTls } from './fixtures';

// grpc-js 1.14.7 calls back at once for a message that it has put into its retry buffer.
it('buffers only a few KiB of a stream that gets no response', async () => {
  const silent = createServer().listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const channel = new GrpcChannel({
    host: '127.0.0.1',
    port: (silent.address() as AddressInfo).port,
    tls: await makeTls(await makeAuthority(), 'metadata'),
    checkPeer: () => undefined,
    pingIntervalMs: 60_000,
  });
  const call = channel.startCall(
    '/t/Send',
    { headers: {} },
    {
      onMessage: () => undefined,
      onStatus: () => undefined,
    },
  );
  let bufferedCount = -1;
  const write = (): void => {
    bufferedCount += 1;
    call.write(Buffer.alloc(1_000), write);
  };
  write();
  const [socket] = (await once(silent, 'connection')) as [Socket];
  await once(socket, 'data');
  const countAtHandshake = bufferedCount;
  call.cancel();
  channel.close();
  socket.destroy();
  silent.close();
  expect(countAtHandshake).toBe(4);
});
