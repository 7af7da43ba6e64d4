import { seededRandom } from '@azimuth/common';

import { Fabric } from '../src/host/fabric';
import { Scheduler } from '../src/host/scheduler';

const [CLIENT, SERVER] = ['10.0.0.1', '10.0.0.2'];
const ADDRESS = { host: SERVER, port: 80 };

/** An echo server, and a client that has a connection to it. */
async function makeEcho() {
  const scheduler = new Scheduler();
  const fabric = new Fabric(seededRandom(1));
  const client = fabric.attach(scheduler.spawn('client'), CLIENT);
  const server = scheduler.spawn('server');
  const served: unknown[] = [];
  fabric.attach(server, SERVER).listen(ADDRESS, (accepted) => ({
    onMessage(message) {
      served.push(message);
      accepted.send(message);
    },
    onClose: (error) => served.push(error?.code ?? 'closed'),
  }));
  const events: unknown[] = [];
  const onImpaired = jest.fn();
  const connect = (address = ADDRESS) =>
    client.connect(address, {
      onOpen: () => events.push('open'),
      onMessage: (message) => events.push(message),
      onClose: (error) => events.push(error?.code),
      onImpaired,
    });
  const eventsIn = async (durationMs: number) => {
    await scheduler.run(client.process.clock.sleep(durationMs));
    return events.splice(0);
  };
  const connection = connect();
  expect(await eventsIn(10)).toEqual(['open']);
  return { fabric, client, server, served, connection, connect, eventsIn, onImpaired };
}

test('jitter delays messages, but keeps their order', async () => {
  const { fabric, connection, eventsIn } = await makeEcho();
  fabric.delay(CLIENT, SERVER, { delayMs: 100, jitterMs: 100 });
  const messages = [...Array(20).keys()];
  for (const message of messages) connection.send(message);
  expect(await eventsIn(99)).toEqual([]);
  expect(await eventsIn(110)).toEqual(messages);
});

test('the kernel resets the connections of a dead process, and refuses new ones', async () => {
  const { server, connect, eventsIn } = await makeEcho();
  server.kill();
  expect(await eventsIn(10)).toEqual(['ECONNRESET']);
  connect();
  expect(await eventsIn(10)).toEqual(['ECONNREFUSED']);
});

test.each(['before', 'after'])(
  'a message sent just %s a power loss meets silence, and a reset after the reboot',
  async (when) => {
    const { fabric, server, connection, eventsIn } = await makeEcho();
    if (when === 'before') connection.send(1);
    fabric.powerOff(SERVER);
    server.kill();
    if (when === 'after') connection.send(1);
    expect(await eventsIn(10_000)).toEqual([]);
    fabric.powerOn(SERVER);
    expect(await eventsIn(10_000)).toEqual(['ECONNRESET']);
  },
);

test('an idle connection learns of a reboot only when it sends', async () => {
  const { fabric, server, connection, eventsIn, onImpaired } = await makeEcho();
  fabric.powerOff(SERVER);
  server.kill();
  fabric.powerOn(SERVER);
  expect(await eventsIn(3_600_000)).toEqual([]);
  expect(onImpaired).toHaveBeenCalled();
  connection.send(1);
  expect(await eventsIn(10)).toEqual(['ECONNRESET']);
});

test('the kernel accepts connections and data for a stalled process', async () => {
  const { server, connection, connect, eventsIn, onImpaired } = await makeEcho();
  server.stall();
  connect().send(1);
  expect(await eventsIn(3_600_000)).toEqual(['open']);
  expect(onImpaired).toHaveBeenCalled();
  server.resume();
  expect(await eventsIn(10)).toEqual([1]);
  expect(connection.isImpaired).toBe(false);
});

test('a one-way partition holds back one direction until it heals', async () => {
  const { fabric, served, connection, eventsIn } = await makeEcho();
  const heal = fabric.partition(SERVER, CLIENT);
  connection.send(1);
  expect(await eventsIn(5_000)).toEqual([]);
  expect(served).toEqual([1]);
  heal();
  connection.send(2);
  expect(await eventsIn(5_000)).toEqual([1, 2]);
});

test('in a long partition, a handshake times out after 127 s and data after 925 s', async () => {
  const { fabric, connection, connect, eventsIn } = await makeEcho();
  fabric.partition(CLIENT, SERVER);
  connect();
  connection.send(1);
  expect(await eventsIn(126_000)).toEqual([]);
  expect(await eventsIn(2_000)).toEqual(['ETIMEDOUT']);
  expect(await eventsIn(796_000)).toEqual([]);
  expect(await eventsIn(2_000)).toEqual(['ETIMEDOUT']);
});

test('an injected reset reaches both ends', async () => {
  const { fabric, served, eventsIn } = await makeEcho();
  fabric.resetConnections(SERVER);
  expect([await eventsIn(10), served]).toEqual([['ECONNRESET'], ['ECONNRESET']]);
});

test('a process without descriptors can neither accept nor connect', async () => {
  const { client, server, connect, eventsIn } = await makeEcho();
  server.isOutOfDescriptors = true;
  connect();
  expect(await eventsIn(10)).toEqual(['open', 'ECONNRESET']);
  client.process.isOutOfDescriptors = true;
  connect();
  expect(await eventsIn(10)).toEqual(['EMFILE']);
});
