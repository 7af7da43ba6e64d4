/** Real brokers behind TLS and a password. For Kafka, that is each mechanism of SASL. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { freePort } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { SingleServer } from '../integration/single-server';
import { BROKERS, SCRAM, TOPIC } from './brokers';
import { Service } from './service';

/** The password has characters that a URL must encode. */
const LOGIN = { user: 'azimuth', password: 'p@ss/w:rd' };
const Bucket = 'watched';
let server: SingleServer;
let service: Service;
let files: { readonly certificate: string; readonly key: string };

beforeEach(async () => {
  service = new Service(await freePort(3));
  files = { certificate: join(service.directory, 'c.pem'), key: join(service.directory, 'k.pem') };
  const request =
    'req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1';
  execFileSync(
    'openssl',
    [...request.split(' '), '-out', files.certificate, '-keyout', files.key],
    {
      stdio: 'pipe',
    },
  );
  server = await SingleServer.start({ NODE_EXTRA_CA_CERTS: files.certificate });
});
afterEach(() => Promise.all([service.remove(), server.remove()]));

it.each(BROKERS)(
  '$tlsScheme gets events, but not with a wrong password, name or authority',
  async (broker) => {
    const isKafka = broker.scheme === 'kafka';
    // NATS serves TLS and plaintext on the same port.
    const port = service.port + (broker.scheme === 'nats' ? 0 : 2);
    const login = (password = LOGIN.password) => `${LOGIN.user}:${encodeURIComponent(password)}`;
    const plain = `${broker.scheme}://${broker.scheme === 'amqp' ? `${login()}@` : ''}127.0.0.1:${service.port}`;
    await broker.start(service, { ...LOGIN, ...files, port });
    await soon(60_000, async () => broker.read(plain));
    const set = (address: string, on = server) =>
      on.azimuth(
        'notification',
        'target',
        'set',
        TOPIC,
        '--url',
        `${broker.tlsScheme}://${address}`,
      );
    const test = (on = server) => on.azimuth('notification', 'target', 'test', TOPIC);

    await set(`${login()}@localhost:${port}`);
    await expect(test()).rejects.toThrow(/does not match certificate/);
    let QueueArn = '';
    for (const query of isKafka ? ['', ...SCRAM.map((name) => `?mechanism=${name}`)] : ['']) {
      await set(`${login('wrong')}@127.0.0.1:${port}${query}`);
      await expect(test()).rejects.toThrow(/auth|password|ACCESS.REFUSED/i);
      QueueArn = await set(`${login()}@127.0.0.1:${port}${query}`);
      await test();
    }
    // The server sends the test event, so its trusted CAs count, not those of the command.
    const untrusting = await SingleServer.start();
    try {
      await set(`${login()}@127.0.0.1:${port}`, untrusting);
      await expect(test(untrusting)).rejects.toThrow(/self.signed certificate/);
    } finally {
      await untrusting.remove();
    }

    await server.s3.createBucket({ Bucket });
    await server.s3.putBucketNotificationConfiguration({
      Bucket,
      NotificationConfiguration: {
        QueueConfigurations: [{ QueueArn, Events: ['s3:ObjectCreated:*'] }],
      },
    });
    await server.s3.putObject({ Bucket, Key: 'over-tls', Body: 'x' });
    await soon(60_000, async () => expect((await broker.read(plain)).join()).toContain('over-tls'));
  },
  600_000,
);
