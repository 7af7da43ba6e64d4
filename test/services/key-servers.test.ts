/** The drivers against real key servers, which are stopped, sealed and started under load. */
import { randomBytes } from 'node:crypto';

import { freePort } from '@azimuth/testkit';

import { eventually, pause, soon } from '../chaos/eventually';
import { SingleServer } from '../integration/single-server';
import { KEY_SERVERS } from './key-servers';
import { Service } from './service';

const Bucket = 'secrets';
let service: Service;
let server: SingleServer;

afterEach(() => service.remove().then(() => server.remove()));

it.each(KEY_SERVERS)(
  'loses nothing and stores no plaintext while %s is down',
  async (_name, open) => {
    service = new Service(await freePort(2));
    const { setting, env, outages } = await open(service);
    server = await SingleServer.start({
      ...env,
      AZIMUTH_KEY_SERVER: JSON.stringify({ ...setting, cacheSeconds: 4 }),
    });
    const { s3, kms } = server;
    const external = (XksKeyId: string) =>
      kms.createKey({ Origin: 'EXTERNAL_KEY_STORE', XksKeyId });
    await expect(external('00000000-0000-4000-8000-000000000000')).rejects.toThrow();
    const withKms = {
      ServerSideEncryption: 'aws:kms',
      SSEKMSKeyId: (await external(setting.defaultKey)).KeyMetadata!.Arn,
    };
    await s3.createBucket({ Bucket });

    const written = new Map<string, Buffer>();
    const put = async (choice: object): Promise<string> => {
      const [Key, Body] = [randomBytes(8).toString('hex'), randomBytes(20_000)];
      await s3.putObject({ Bucket, Key, Body, ...choice });
      written.set(Key, Body);
      return Key;
    };
    const load = new AbortController();
    const writers = [{}, withKms, { ...withKms, BucketKeyEnabled: true }].map(async (choice) => {
      while (!load.signal.aborted) await Promise.allSettled([put(choice), pause(100)]);
    });
    try {
      await eventually('first writes', 30_000, () => written.size > 30);
      for (const [begin, end, name] of outages) {
        const cached = await put(withKms);
        await begin();
        await expect(put(withKms)).rejects.toMatchObject({ name });
        await server.read(Bucket, cached);
        await soon(20_000, () =>
          expect(server.read(Bucket, cached)).rejects.toMatchObject({ name }),
        );
        await soon(20_000, () => expect(put({})).rejects.toMatchObject({ name }));
        await end();
        await soon(20_000, () => put({}));
      }
    } finally {
      load.abort();
      await Promise.all(writers);
    }

    expect(await server.azimuth('kms', 'rewrap')).toContain(`${written.size} re-wrapped, 0 failed`);
    await server.restart();
    expect(await server.keys(Bucket)).toEqual([...written.keys()].sort());
    for (const [key, bytes] of written)
      expect(bytes.equals(await server.read(Bucket, key))).toBe(true);
  },
  600_000,
);
