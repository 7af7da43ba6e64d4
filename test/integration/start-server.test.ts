/** Tests `startServer`, the library that other projects use in their tests. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';

import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { startServer } from '@azimuth/server';

afterEach(() => jest.useRealTimers());

it.each(['temporary', 'memory'] as const)(
  'serves S3 from %s storage and leaves nothing',
  async (storage) => {
    jest.useFakeTimers();
    const server = await startServer({ storage, region: 'eu-west-1', buckets: ['photos'] });
    jest.useRealTimers();
    try {
      const client = new S3Client({ ...server.clientConfig, maxAttempts: 1 });
      const [Bucket, Key, Body] = ['photos', 'cat', randomBytes(3_000_000)];
      await client.send(new PutObjectCommand({ Bucket, Key, Body }));
      const read = await client.send(new GetObjectCommand({ Bucket, Key }));
      expect(Body.equals(await read.Body!.transformToByteArray())).toBe(true);
    } finally {
      await server.close();
    }
    await server.close();
    expect(existsSync(server.directory)).toBe(false);
    await expect(fetch(server.endpoint)).rejects.toThrow();
  },
);

it('says why it cannot start', async () => {
  await expect(startServer({ secretKey: 'short' })).rejects.toThrow('at least 16 characters');
  await expect(startServer({ bukets: [] } as never)).rejects.toThrow('no option bukets');
  await expect(startServer({ storage: 'tape' } as never)).rejects.toThrow('temporary or memory');
});
