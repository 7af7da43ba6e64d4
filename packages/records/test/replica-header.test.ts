import { deflateRawSync } from 'node:zlib';

import { decodeWholeBody } from '../src/objects/replica-header';

it.each([
  ['AAAAAA==', true],
  ['a\r\nb', false],
])(
  'the checksum %j of a replica, which responses repeat in a header: valid is %s',
  (value, isValid) => {
    const checksum = { algorithm: 'CRC32', type: 'FULL_OBJECT', value };
    const whole = { sizeBytes: 1, etag: '0'.repeat(32), checksum };
    const text = deflateRawSync(JSON.stringify({ whole })).toString('base64url');
    expect(decodeWholeBody(text)).toEqual(isValid ? whole : null);
  },
);
