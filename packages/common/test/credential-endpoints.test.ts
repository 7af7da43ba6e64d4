import type { LookupFunction } from 'node:net';

import { sendHttp, systemClock, systemNetwork } from '../src';

const REQUEST = { network: systemNetwork, clock: systemClock, timeoutMs: 1_000 };

it.each(['169.254.169.254', '169.254.170.2', '[::ffff:169.254.169.254]', '[fd00:ec2::254]'])(
  'sends no request to the credential endpoint %s',
  async (host) => {
    await expect(sendHttp(`http://${host}`, REQUEST)).rejects.toThrow('credential endpoint');
  },
);

it('sends no request to a name with a credential endpoint among its addresses', async () => {
  const found = ['127.0.0.1', '169.254.169.254'].map((address) => ({ address, family: 4 }));
  const lookup: LookupFunction = (_name, _options, callback) => setImmediate(callback, null, found);

  await expect(
    sendHttp('http://source.test:1', { ...REQUEST, connection: { lookup } }),
  ).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    cause: { reason: 'source.test is a cloud credential endpoint' },
  });
});
