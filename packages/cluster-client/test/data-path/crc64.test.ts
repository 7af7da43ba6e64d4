import { Crc64Nvme } from '@aws-sdk/crc64-nvme';
import { seededRandom } from '@azimuth/common';

import { crc64 } from '../../src/data-path/checksums/crc64';

it('has the check value of the catalogue of CRC algorithms', () => {
  expect(crc64(Buffer.from('123456789'))).toBe(0xae8b14860a799888n);
});

it.each([0, 1, 15, 16, 17, 32_768, 100_003])(
  'agrees with the AWS SDK on %i bytes in two pieces',
  async (size) => {
    const bytes = seededRandom(size + 1).bytes(size);
    const oracle = new Crc64Nvme();
    oracle.update(bytes);
    const cut = Math.floor(size / 3);
    expect(crc64(bytes.subarray(cut), crc64(bytes.subarray(0, cut)))).toBe(
      Buffer.from(await oracle.digest()).readBigUInt64BE(),
    );
  },
);
