import { once } from 'node:events';
import { createServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemClock, systemFiles, systemNetwork } from '@azimuth/common';

import { openDriver } from '../../src/encryption/drivers/open-driver';

const KEY = Buffer.alloc(32, 7);

let server: Server;

async function serve(listener: RequestListener): Promise<string> {
  server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

afterEach(() => {
  server.close();
  server.closeAllConnections();
});

function unwrapAt(driver: 'vault' | 'aws', host: string): Promise<Buffer> {
  const shared = { url: `http://${host}`, cacheSeconds: 0 };
  const config =
    driver === 'vault'
      ? { ...shared, driver, token: 'token', mount: 'transit' }
      : { ...shared, driver, region: 'here', accessKey: 'access', secretKey: 'secret' };
  return openDriver(config, {
    files: systemFiles,
    network: systemNetwork,
    clock: systemClock,
  }).unwrap('name', KEY);
}

it.each([
  ['vault', 400, { errors: ['encryption key not found'] }, 'KMS_KEY_NOT_FOUND'],
  ['vault', 400, { errors: ['version is disallowed by policy (too old)'] }, 'KMS_KEY_DISABLED'],
  ['vault', 400, { errors: ['message authentication failed'] }, 'DECRYPTION_FAILED'],
  ['vault', 503, { errors: ['Vault is sealed'] }, 'KMS_UNAVAILABLE'],
  ['vault', 200, { data: { plaintext: 'c2hvcnQ=' } }, 'KMS_UNAVAILABLE'],
  ['vault', 307, {}, 'KMS_UNAVAILABLE'],
  ['aws', 400, { __type: 'com.amazonaws.kms#NotFoundException' }, 'KMS_KEY_NOT_FOUND'],
  ['aws', 400, { __type: 'AccessDeniedException' }, 'KMS_KEY_DISABLED'],
  ['aws', 400, { __type: 'ThrottlingException' }, 'KMS_UNAVAILABLE'],
] as const)('%s returns %d with %j: %s', async (driver, status, body, code) => {
  const host = await serve((_, response) => {
    response.writeHead(status, { location: '/again' }).end(JSON.stringify(body));
  });

  await expect(unwrapAt(driver, host)).rejects.toMatchObject({ code });
});

it('follows a standby Vault to the active one, with the token', async () => {
  const host = await serve(({ url, method, headers }, response) => {
    const isActive = url === '/active' && method === 'POST' && headers['x-vault-token'] === 'token';
    if (isActive) response.end(JSON.stringify({ data: { plaintext: KEY.toString('base64') } }));
    else response.writeHead(307, { location: '/active' }).end();
  });

  expect(await unwrapAt('vault', host)).toEqual(KEY);
});
