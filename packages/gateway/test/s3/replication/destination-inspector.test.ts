import { createServer } from 'node:http';
import type { IncomingHttpHeaders, RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { encryptText, systemClock, systemNetwork, systemRandom } from '@azimuth/common';
import { TAKES_REPLICAS_HEADER } from '@azimuth/records';

import { destinationInspector } from '../../../src/s3/configuration/replication/destination-inspector';
import type { DestinationState } from '../../../src/s3/configuration/replication/destination-inspector';

const ROOT_KEY = systemRandom.bytes(32);
const PURPOSE = 'replication-target:id:copy';
const VERSIONED = '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';
const OWNER = '000000000002';

describe('a bucket in another region is asked about its versioning', () => {
  let server: Server;
  let respond: (headers: IncomingHttpHeaders) => readonly [status: number, body: string];
  const seen: string[] = [];
  let own: object;

  beforeEach(() => (own = { [TAKES_REPLICAS_HEADER]: '1' }));

  beforeAll(async () => {
    const listener: RequestListener = (request, response) => {
      const { method = '', url = '', headers } = request;
      seen.push(`${method} ${url} ${headers.authorization ?? ''}`);
      const [status, body] = respond(headers);
      response.writeHead(status, { location: 'http://127.0.0.1:1/', ...own }).end(body);
    };
    server = createServer(listener);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  });

  afterAll(() => server.close());

  const inspect = (
    accountId: string | null = null,
    rootKey = ROOT_KEY,
  ): Promise<DestinationState> => {
    const target = {
      endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      region: 'us-west-2',
      kind: 'azimuth',
      accessKey: 'AZREPLICATION',
      sealedSecretKey: encryptText(ROOT_KEY, PURPOSE, 'the secret key'),
    } as const;
    const destination = { bucket: 'copy', accountId, target, secretPurpose: PURPOSE };
    const { signal } = new AbortController();
    return destinationInspector(rootKey, { network: systemNetwork, clock: systemClock }).inspect(
      destination,
      signal,
    );
  };

  it.each<[number, string, DestinationState]>([
    [200, VERSIONED, 'ready'],
    [200, VERSIONED.replace('Enabled', 'Suspended'), 'unversioned'],
    [200, '<VersioningConfiguration/>', 'unversioned'],
    [200, 'hello', 'missing'],
    [404, '', 'missing'],
    [403, '', 'refused'],
    [400, '', 'refused'],
    [307, '', 'refused'],
    [503, '', 'unreachable'],
  ])('%d %s: %s', async (status, body, state) => {
    respond = () => [status, body];
    seen.length = 0;
    expect(await inspect()).toBe(state);
    // One signed request, and no redirect is followed.
    expect(seen).toEqual([
      expect.stringMatching(/^GET \/copy\?versioning= AWS4-HMAC-SHA256 Credential=AZREPLICATION/),
    ]);
  });

  it('R-28: notices another store behind a target of the kind azimuth', async () => {
    [own, respond] = [{}, () => [200, VERSIONED]];
    expect(await inspect()).toBe('not-azimuth');
  });

  it('tells another owner from wrong credentials', async () => {
    const header = 'x-amz-expected-bucket-owner';
    respond = (headers) => [
      headers[header] === OWNER || !(header in headers) ? 200 : 403,
      VERSIONED,
    ];
    expect(await inspect(OWNER)).toBe('ready');
    expect(await inspect('000000000003')).toBe('other-owner');
    respond = () => [403, ''];
    expect(await inspect(OWNER)).toBe('refused');
  });

  it('is unreachable when the connection is cut', async () => {
    server.once('connection', (socket) => socket.destroy());
    expect(await inspect()).toBe('unreachable');
  });

  it('is not asked when the secret key cannot be decrypted', async () => {
    seen.length = 0;
    await expect(inspect(null, systemRandom.bytes(32))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(seen).toEqual([]);
  });
});
